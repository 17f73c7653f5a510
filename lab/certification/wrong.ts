/** Thrown when the storage under test violates the storage contract. */
export class Wrong extends Error {
  readonly expected: string;
  readonly found: string;
  constructor({ expected, found }: { readonly expected: string; readonly found: string }) {
    super(`expected ${expected}; found ${found}`);
    this.expected = expected;
    this.found = found;
  }
}

/**
 * Converts any error to a `CheckFailed`. Use it where the storage is required to open, read and write without
 * errors.
 */
export function asWrong(error: unknown): Wrong {
  if (error instanceof Wrong) return error;
  const found = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
  return new Wrong({ expected: 'a storage that opens, reads and writes', found });
}

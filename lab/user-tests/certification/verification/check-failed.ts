/** Thrown when the storage under test violates the storage contract. */
export class CheckFailed extends Error {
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
export function asCheckFailed(error: unknown): CheckFailed {
  if (error instanceof CheckFailed) return error;
  const found = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
  return new CheckFailed({ expected: 'a storage that opens, reads and writes', found });
}

import { createHash } from 'node:crypto';

/** An incremental SHA-256 computation. */
export interface Digest {
  update(data: Uint8Array): void;
  /** Finishes the computation and returns the digest in lower-case hex. */
  finish(): string;
}

export function sha256(): Digest {
  const hash = createHash('sha256');
  return {
    update: (data) => {
      hash.update(data);
    },
    finish: () => hash.digest('hex'),
  };
}

/** Returns the SHA-256 digest of bytes, or of a text in UTF-8, in lower-case hex. */
export function sha256Of(data: string | Uint8Array): string {
  return createHash('sha256').update(data).digest('hex');
}

/** Expands a text to any number of pseudorandom bytes. */
export function shake256(text: string, length: number): Buffer {
  return createHash('shake256', { outputLength: length }).update(text).digest();
}

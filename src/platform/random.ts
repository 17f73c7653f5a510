/** The platform interface for randomness. */
export interface Random {
  /**
   * Returns a uniform random integer between `from` (inclusive) and `to` (exclusive). Both must be safe
   * integers with `from < to`.
   */
  integer(from: number, to: number): number;
  /**
   * Returns `length` random bytes. They are used for identifiers such as incarnations and cluster ids, never
   * for cryptographic keys.
   */
  bytes(length: number): Uint8Array;
}

/** The platform interface for CPU-heavy work that would otherwise block the event loop. */
export interface Work {
  readonly gzip: Compressor;
  readonly zstd: Compressor;
}

export interface Compressor {
  compress(data: Uint8Array): Promise<Uint8Array>;
  /**
   * Decompresses data whose original length is known. Rejects if the data is damaged or decompresses to a
   * different length.
   */
  decompress(data: Uint8Array, length: number): Promise<Uint8Array>;
}

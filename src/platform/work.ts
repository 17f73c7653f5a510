/** The platform interface for CPU-heavy work that would otherwise block the event loop. */
export interface Work {
  readonly gzip: Compressor;
  /** The zstd compressor, or null if this version of Node has no zstd support. */
  readonly zstd: Compressor | null;
}

/** The Node versions that support zstd, for use in error messages. */
export const nodeVersionsWithZstd = 'Node 22.15, 23.8, or 24 and later';

export interface Compressor {
  compress(data: Uint8Array): Promise<Uint8Array>;
  /**
   * Decompresses data whose original length is known. Rejects if the data is damaged or decompresses to a
   * different length.
   */
  decompress(data: Uint8Array, length: number): Promise<Uint8Array>;
}

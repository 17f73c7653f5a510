import type { Compressor, Work } from '../../../src/platform/work.ts';
import { frame, magics, unframe } from '../../world/simulated/engine/run-length-codec.ts';

const compressor = (magic: number): Compressor => ({
  compress: async (data) => frame(data, magic),
  decompress: async (data, length) => unframe(data, magic, length),
});

/**
 * Implements the `Work` platform interface without threads. Its compressors shorten long entries, as real
 * ones do.
 */
export const inlineWork: Work = { gzip: compressor(magics.gzip), zstd: compressor(magics.zstd) };

import { promisify } from 'node:util';
import * as zlib from 'node:zlib';
import type { Compressor, Work } from '../work.ts';

/**
 * The largest input that is compressed or decompressed synchronously, which takes about 0.1 ms. A round trip
 * to the thread pool takes as long, and competes with disk syncs for the same threads.
 */
const SYNC_BYTES_MAX = 32 * 1024;
/**
 * The output buffer size for compression. Each full buffer costs a round trip from the thread pool to the
 * calling thread. With zlib's default of 16 KiB, a 256 KiB block takes twice as long to decompress and 10%
 * longer to compress.
 */
const PACKED_CHUNK_BYTES = 64 * 1024;
/**
 * The largest output buffer allocated at once for decompression. The caller states the decompressed length,
 * but that value cannot be trusted, so it must not cause a huge allocation.
 */
const UNPACKED_CHUNK_BYTES_MAX = 1024 * 1024;
const CHUNK_BYTES_MIN = 64;

/**
 * Returns the Node implementation of `Work`, the platform interface for compression. Both gzip and zstd use
 * level 1, because higher levels cost much more time for little gain.
 */
export function nodeWork(): Work {
  return { gzip: gzipCompressor(), zstd: zstdCompressor() };
}

function gzipCompressor(): Compressor {
  return compressor(
    { level: 1 },
    {
      pack: promisify<Uint8Array, zlib.ZlibOptions, Buffer>(zlib.gzip),
      packSync: zlib.gzipSync,
      unpack: promisify<Uint8Array, DecompressOptions, Buffer>(zlib.gunzip),
      unpackSync: zlib.gunzipSync,
    },
  );
}

function zstdCompressor(): Compressor {
  const { ZSTD_c_compressionLevel, ZSTD_c_checksumFlag } = zlib.constants;
  return compressor(
    { params: { [ZSTD_c_compressionLevel]: 1, [ZSTD_c_checksumFlag]: 1 } },
    {
      pack: promisify<Uint8Array, zlib.ZstdOptions, Buffer>(zlib.zstdCompress),
      packSync: zlib.zstdCompressSync,
      unpack: promisify<Uint8Array, DecompressOptions, Buffer>(zlib.zstdDecompress),
      unpackSync: zlib.zstdDecompressSync,
    },
  );
}

type DecompressOptions = Pick<zlib.ZlibOptions, 'maxOutputLength' | 'chunkSize'>;

/** Node's asynchronous (thread pool) and synchronous functions for one compression format. */
interface Format<Options> {
  pack(data: Uint8Array, options: Options): Promise<Buffer>;
  packSync(data: Uint8Array, options: Options): Buffer;
  unpack(data: Uint8Array, options: DecompressOptions): Promise<Buffer>;
  unpackSync(data: Uint8Array, options: DecompressOptions): Buffer;
}

function compressor<Options>(level: Options, format: Format<Options>): Compressor {
  const { pack, packSync, unpack, unpackSync } = format;
  const inChunks = { ...level, chunkSize: PACKED_CHUNK_BYTES };
  return {
    compress: async (data) => (isSmall(data.length) ? packSync(data, level) : pack(data, inChunks)),
    decompress: async (data, length) =>
      checkLength(
        isSmall(length)
          ? unpackSync(data, decompressOptions(length))
          : await unpack(data, decompressOptions(length)),
        length,
      ),
  };
}

function isSmall(bytes: number): boolean {
  return bytes <= SYNC_BYTES_MAX;
}

/**
 * Returns the options for decompressing to `length` bytes. The buffer is one byte larger, because zlib
 * allocates another one if it fills exactly.
 */
function decompressOptions(length: number): DecompressOptions {
  const chunkSize = Math.max(CHUNK_BYTES_MIN, Math.min(length + 1, UNPACKED_CHUNK_BYTES_MAX));
  return { maxOutputLength: Math.max(1, length), chunkSize };
}

/**
 * Throws unless the decompressed data has the expected length. A runtime may return partial output for truncated
 * zstd input.
 */
function checkLength(data: Buffer, length: number): Buffer {
  if (data.length === length) return data;
  throw Object.assign(new Error(`decompression produced ${data.length} bytes, expected ${length}`), {
    code: 'Z_DATA_ERROR',
  });
}

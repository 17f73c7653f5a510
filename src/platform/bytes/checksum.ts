import { crc32 as zlibCrc32 } from 'node:zlib';

/**
 * Returns the CRC-32 of `data`. To checksum data in pieces, pass the CRC of the preceding pieces as `value`.
 */
export function crc32(data: Uint8Array, value = 0): number {
  return zlibCrc32(data, value);
}

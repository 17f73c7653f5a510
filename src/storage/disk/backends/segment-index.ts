import { crc32 } from '../../../platform/checksum.ts';
import { readIntegerLE } from '../../../platform/read-integer.ts';
import { isIntactBlock } from '../format/block.ts';
import { type BlockHeader, headerLength, parseHeader } from '../format/block-header.ts';
import type { SegmentBytes } from './segment-bytes.ts';
import type { SegmentBlock, SegmentScan } from './segment-scan.ts';

/**
 * An index file consists of `KIDX`, the version, a checksum of all that follows, the segment's length, and
 * the block headers.
 */
const MAGIC = 0x58_44_49_4b;
const VERSION = 1;
const CHECKSUM_AT = 8;
const SIZE_AT = 12;
const HEAD_BYTES = 20;

/** A block's header and its byte range in the segment, as recorded in the segment's index. */
export interface IndexedBlock {
  readonly header: BlockHeader;
  readonly offset: number;
  readonly length: number;
}

export interface DecodedIndex {
  readonly blocks: readonly IndexedBlock[];
  /** True if the segment is now shorter than it was when it was indexed. */
  readonly isTruncated: boolean;
}

/** @param headers - The encoded headers of all blocks of the segment, concatenated in order. */
export function encodeIndex(headers: Buffer, segmentSize: number, seed: number): Buffer {
  const bytes = Buffer.allocUnsafe(HEAD_BYTES + headers.length);
  bytes.writeUInt32LE(MAGIC, 0);
  bytes.writeUInt32LE(VERSION, 4);
  bytes.writeDoubleLE(segmentSize, SIZE_AT);
  bytes.set(headers, HEAD_BYTES);
  bytes.writeUInt32LE(crc32(bytes.subarray(SIZE_AT), seed), CHECKSUM_AT);
  return bytes;
}

/**
 * @param segmentSize - The segment's current size. If it has shrunk, the index shows which blocks were lost.
 * @returns null if the index is torn or damaged, belongs to another storage, or does not cover the whole
 *   segment.
 */
export function decodeIndex(bytes: Buffer, segmentSize: number, seed: number): DecodedIndex | null {
  if (bytes.length < HEAD_BYTES || bytes.readUInt32LE(0) !== MAGIC || bytes.readUInt32LE(4) !== VERSION) {
    return null;
  }
  const indexedSize = readIntegerLE(bytes, SIZE_AT);
  if (indexedSize < segmentSize) return null;
  if (crc32(bytes.subarray(SIZE_AT), seed) !== bytes.readUInt32LE(CHECKSUM_AT)) return null;
  const blocks: IndexedBlock[] = [];
  let offset = 0;
  for (let at = HEAD_BYTES; at < bytes.length; ) {
    const parsed = parseHeader(bytes.subarray(at), seed);
    if (!parsed.valid) return null;
    const length = parsed.length + parsed.header.bodyLength;
    blocks.push({ header: parsed.header, offset, length });
    at += parsed.length;
    offset += length;
  }
  return offset === indexedSize ? { blocks, isTruncated: segmentSize < indexedSize } : null;
}

/** Builds a scan result from the index alone, without reading the segment. */
export function asIndexed(blocks: readonly IndexedBlock[]): SegmentScan {
  return { blocks: blocks.map((block) => ({ intact: true, ...block })), strays: [], endsClean: true };
}

/**
 * Verifies each block of an indexed segment. The index identifies every block even if its bytes are
 * destroyed. The segment was fully synced before it was indexed, so a bad block is corrupt, never torn.
 */
export async function checkIndexed(
  blocks: readonly IndexedBlock[],
  bytes: SegmentBytes,
  seed: number,
): Promise<SegmentScan> {
  const checked: SegmentBlock[] = [];
  for (const block of blocks) {
    const { header, offset, length } = block;
    const found = bytes.cached(offset, length) ?? (await bytes.load(offset, length));
    checked.push(isIntactBlock(block, found, seed) ? { intact: true, ...block } : asLost(header));
  }
  return { blocks: checked, strays: [], endsClean: true };
}

/** Describes a block that was once written completely, but is now corrupt or unreadable. */
export function asLost({ group, number }: BlockHeader): Extract<SegmentBlock, { intact: false }> {
  return { intact: false, group, number, torn: false };
}

const INITIAL_BYTES = 4096;

/**
 * A growable buffer of encoded block headers. The headers are copied, because a view would keep its whole
 * block in memory.
 */
export class HeaderBuffer {
  #buffer = Buffer.allocUnsafe(INITIAL_BYTES);
  #length = 0;

  /** @param block - The encoded block, starting with its header. */
  add({ group, runs }: BlockHeader, block: Buffer): void {
    const header = block.subarray(0, headerLength(group, runs.length));
    const end = this.#length + header.length;
    if (end > this.#buffer.length) {
      const grown = Buffer.allocUnsafe(Math.max(end, 2 * this.#buffer.length));
      grown.set(this.bytes);
      this.#buffer = grown;
    }
    this.#buffer.set(header, this.#length);
    this.#length = end;
  }

  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }
}

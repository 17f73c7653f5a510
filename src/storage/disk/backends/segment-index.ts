import { crc32 } from '../../../platform/bytes/checksum.ts';
import { readIntegerLE } from '../../../platform/bytes/read-integer.ts';
import type { Disk } from '../../../platform/disk.ts';
import { sizes } from '../../../platform/sizes.ts';
import { isIntactBlock } from '../format/block.ts';
import { type BlockHeader, headerLength, parseHeader } from '../format/block-header.ts';
import { readWholeFile } from '../format/record.ts';
import type { StoredBlock } from '../log/stored-block.ts';
import { PackedList } from '../packed-list.ts';
import type { ScannedBlock } from './backend.ts';
import { blockRow, scannedBlocks } from './block-rows.ts';
import type { SegmentBytes } from './segment-bytes.ts';
import type { SegmentScan } from './segment-scan.ts';

/**
 * The magic number of a segment's index file, `KIDX`. It is followed by the format version, a checksum of the
 * rest, the segment's length, and the headers of the segment's blocks.
 */
const MAGIC = 0x58_44_49_4b;
const VERSION = 1;
const CHECKSUM_AT = 8;
const SIZE_AT = 12;
const HEAD_BYTES = 20;

export interface DecodedIndex {
  readonly blocks: Iterable<StoredBlock>;
  /**
   * True if the segment file is now shorter than the length recorded in its index file, so it has lost data.
   */
  readonly isTruncated: boolean;
}

/**
 * Encodes the index file of a segment.
 *
 * @param headers - The encoded headers of all blocks of the segment, concatenated in order.
 */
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
 * Decodes the index file of a segment.
 *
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
  const blocks = new PackedList(blockRow);
  let offset = 0;
  for (let at = HEAD_BYTES; at < bytes.length;) {
    const parsed = parseHeader(bytes.subarray(at), seed);
    if (!parsed.valid) return null;
    const length = parsed.length + parsed.header.bodyLength;
    blocks.push({ header: parsed.header, location: { container: null, offset, length } });
    at += parsed.length;
    offset += length;
  }
  return offset === indexedSize ? { blocks, isTruncated: segmentSize < indexedSize } : null;
}

/**
 * Verifies each block of an indexed segment. The index identifies every block even if its bytes are
 * destroyed. The segment was fully synced before it was indexed, so a bad block is corrupt, never torn.
 *
 * @param bytes - null to trust the index, so that all blocks count as intact.
 */
export async function checkIndexed(
  blocks: Iterable<StoredBlock>,
  bytes: SegmentBytes | null,
  seed: number,
): Promise<SegmentScan> {
  const checked = scannedBlocks();
  for (const block of blocks) {
    const { offset, length } = block.location;
    const found = bytes && (bytes.cached(offset, length) ?? (await bytes.load(offset, length)));
    const isIntact = found === null || isIntactBlock(block, found, seed);
    checked.push(isIntact ? { intact: true, ...block } : asLost(block.header));
  }
  return { blocks: checked, strays: [], endsClean: true };
}

/** Describes a block that was once written completely, but is now corrupt or unreadable. */
export function asLost({ group, number }: BlockHeader): ScannedBlock {
  return { intact: false, group, number, torn: false };
}

/**
 * A growable buffer of encoded block headers. The headers are copied, because a view would keep its whole
 * block in memory.
 */
export class HeaderBuffer {
  #buffer = Buffer.allocUnsafe(sizes.headerBufferBytes);
  #length = 0;

  /**
   * Appends a copy of a block's encoded header to the buffer.
   *
   * @param block - The encoded block, starting with its header.
   */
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

/** Matches the name of a segment file. Its index file has the same 12-digit number with another extension. */
export const SEGMENT_NAME = /^\d{12}\.blocks$/;
const INDEX_NAME = /^\d{12}\.(?:index|doubted)$/;

export interface FoundIndex {
  readonly blocks: Iterable<StoredBlock>;
  /**
   * True if a block of the segment was found damaged after this index file was written, or the segment has
   * shrunk. The index then still lists the blocks, but each must be verified.
   */
  readonly isSuspect: boolean;
}

/**
 * Manages the index files of a shard. Every segment except the last has an index with its block headers, so
 * that opening a log need not read the whole segment. An index is only a cache: no write waits for it and it
 * is never synced, because one that is missing, torn or made for a shorter segment is rebuilt from the
 * segment.
 *
 * A segment is indexed once the next one is started, when all of it is durable. It never changes after that,
 * and its number is never reused. A valid index therefore correctly lists what was written, unless the
 * segment is longer than it records. An index cannot show later corruption, so every block read is verified,
 * and a bad block flags the index as suspect (it is renamed to `.doubted`).
 */
export class SegmentIndexes {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #seed: number;
  /**
   * Resolves when the last queued operation on an index file has finished. New operations are chained to it,
   * so that they run in call order.
   */
  #work: Promise<void> = Promise.resolve();

  constructor(disk: Disk, directory: string, seed: number) {
    this.#disk = disk;
    this.#directory = directory;
    this.#seed = seed;
  }

  /**
   * Loads a segment's index, or returns null if there is no valid one. Pass 0 for `segmentSize` if the size
   * is unknown.
   */
  async find(segment: string, segmentSize: number): Promise<FoundIndex | null> {
    for (const isSuspect of [true, false]) {
      const bytes = await readWholeFile(this.#disk, this.#path(segment, isSuspect)).catch(() => null);
      const found = bytes === null ? null : decodeIndex(bytes, segmentSize, this.#seed);
      if (found !== null) return { blocks: found.blocks, isSuspect: isSuspect || found.isTruncated };
    }
    return null;
  }

  /** Writes a segment's index in the background, after the operations already queued. */
  write(segment: string, headers: Buffer, segmentSize: number): void {
    this.#enqueue(async () => {
      const file = await this.#disk.open(this.#path(segment, false), { create: true });
      try {
        await file.truncate(0);
        await file.append(encodeIndex(headers, segmentSize, this.#seed));
      } finally {
        await file.close();
      }
    });
  }

  /**
   * Flags a segment's index file as suspect after a block of the segment was found corrupt, so that the next
   * open reads the whole segment instead of trusting the index.
   */
  flagSuspect(segment: string): Promise<void> {
    return this.#enqueue(() => this.#rename(segment, { toSuspect: true }));
  }

  /**
   * Marks a segment's index file as trustworthy again, after the whole segment was reread and found intact.
   */
  clearSuspect(segment: string): void {
    this.#enqueue(() => this.#rename(segment, { toSuspect: false }));
  }

  /** Deletes the index files whose segments no longer exist. */
  removeOrphans(): void {
    this.#enqueue(async () => {
      const names = await this.#disk.list(this.#directory);
      const segments = new Set(names.filter((name) => SEGMENT_NAME.test(name)).map(numberIn));
      for (const name of names) {
        if (!INDEX_NAME.test(name) || segments.has(numberIn(name))) continue;
        await this.#disk.remove(`${this.#directory}/${name}`);
      }
    });
  }

  remove(segment: string): void {
    for (const isSuspect of [true, false]) {
      this.#enqueue(() => this.#disk.remove(this.#path(segment, isSuspect)));
    }
  }

  /** Resolves when all queued writes, renames and deletions of index files have finished. */
  idle(): Promise<void> {
    return this.#work;
  }

  /**
   * Queues an operation on an index file and ignores its failure. Index files are only a cache, so at worst
   * the next open reads a segment in full.
   */
  #enqueue(task: () => Promise<void>): Promise<void> {
    this.#work = this.#work.then(task).catch(() => {});
    return this.#work;
  }

  async #rename(segment: string, { toSuspect }: { readonly toSuspect: boolean }): Promise<void> {
    await this.#disk.rename(this.#path(segment, !toSuspect), this.#path(segment, toSuspect));
    await this.#disk.syncDirectory(this.#directory);
  }

  #path(segment: string, isSuspect: boolean): string {
    return `${this.#directory}/${numberOf(segment)}.${isSuspect ? 'doubted' : 'index'}`;
  }
}

/** Returns the segment number in a segment or index file name, or 0 for any other name. */
export function numberIn(name: string): number {
  return SEGMENT_NAME.test(name) || INDEX_NAME.test(name) ? Number.parseInt(name, 10) : 0;
}

function numberOf(name: string): string {
  return name.slice(0, name.indexOf('.'));
}

import type { Disk } from '../../../platform/disk.ts';
import { readWholeFile } from '../format/record.ts';
import { decodeIndex, encodeIndex, type IndexedBlock } from './segment-index.ts';

/**
 * Segment files and their index files are named with a 12-digit number and an extension for the kind of file.
 */
export const SEGMENT_NAME = /^\d{12}\.blocks$/;
const INDEX_NAME = /^\d{12}\.(?:index|doubted)$/;

export interface FoundIndex {
  readonly blocks: readonly IndexedBlock[];
  /**
   * True if a block was found damaged after indexing, or the segment has shrunk. The index then still lists
   * the blocks, but each must be verified.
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
  /** The tail of the queue of file operations, which run in call order. */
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
   * Flags a segment's index as suspect because a block is corrupt, so that the next open reads the whole
   * segment.
   */
  flagSuspect(segment: string): Promise<void> {
    return this.#enqueue(() => this.#rename(segment, { toSuspect: true }));
  }

  /** Clears the suspect flag after the whole segment was read again and found intact. */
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

  /** Resolves when all queued operations have finished. */
  idle(): Promise<void> {
    return this.#work;
  }

  /**
   * Queues a file operation and ignores its failure. The log loses nothing: at worst the next open reads a
   * segment in full.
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

import { sizes } from '../../../platform/sizes.ts';
import type { BlockLocation } from './backend.ts';

/** A block that a caller waits for. */
interface Wanted extends BlockLocation {
  /** The buffer stays empty if the block cannot be read. */
  bytes: Buffer;
}

/** One read, and the blocks that it fetches. */
interface Span extends BlockLocation {
  length: number;
  readonly parts: Wanted[];
}

const NO_BYTES = Buffer.alloc(0);

/**
 * Fetches blocks in large sequential reads. The groups of a storage write their blocks between each other's, and replay them
 * at the same time after a restart. So the requests that arrive during one round of reads share the next round.
 */
export class SharedReads {
  readonly #read: (location: BlockLocation) => Promise<Buffer>;
  #next: { readonly blocks: Wanted[]; readonly fetched: Promise<void> } | null = null;
  #latest: Promise<void> = Promise.resolve();

  constructor(read: (location: BlockLocation) => Promise<Buffer>) {
    this.#read = read;
  }

  /** Returns the blocks in the given order. One that cannot be read is empty, so that it does not fail another group's request. */
  async fetch(locations: readonly BlockLocation[]): Promise<Buffer[]> {
    const own = locations.map(
      ({ container, offset, length }): Wanted => ({ container, offset, length, bytes: NO_BYTES }),
    );
    if (this.#next === null) {
      const blocks: Wanted[] = [];
      this.#latest = this.#latest.then(() => this.#runRound(blocks));
      this.#next = { blocks, fetched: this.#latest };
    }
    this.#next.blocks.push(...own);
    await this.#next.fetched;
    return own.map(({ bytes }) => bytes);
  }

  async #runRound(blocks: readonly Wanted[]): Promise<void> {
    this.#next = null;
    for (const inSegment of Map.groupBy(blocks, ({ container }) => container).values())
      for (const span of spansOf(inSegment)) handOut(span, await this.#read(span).catch(() => NO_BYTES));
  }
}

/** Combines the blocks of one segment that follow each other closely. */
function spansOf(blocks: Wanted[]): Span[] {
  const spans: Span[] = [];
  for (const block of blocks.sort((a, b) => a.offset - b.offset)) {
    const { container, offset, length } = block;
    const last = spans.at(-1);
    if (last !== undefined && isNear(last, block)) {
      last.length = Math.max(last.length, offset + length - last.offset);
      last.parts.push(block);
    } else spans.push({ container, offset, length, parts: [block] });
  }
  return spans;
}

function isNear(span: Span, { offset, length }: BlockLocation): boolean {
  const gap = offset - span.offset - span.length;
  return gap <= sizes.readGapBytesMax && offset + length - span.offset <= sizes.readSpanBytesMax;
}

/** Entries are views of their block. A block among others is copied, so that its entries do not keep the whole span in memory. */
function handOut({ offset, parts }: Span, bytes: Buffer): void {
  for (const part of parts) {
    const view = bytes.subarray(part.offset - offset, part.offset - offset + part.length);
    part.bytes = parts.length === 1 ? view : Buffer.from(view);
  }
}

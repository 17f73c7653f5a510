import type { Index } from '../../../raft/log/entry.ts';
import type { LogPosition } from '../../contract.ts';
import type { LogEnd } from '../format/block-header.ts';
import { type Gap, LiveBlocks, type ReplayedHeader } from '../log/live-blocks.ts';
import type { RowFormat } from '../packed-list.ts';

/** The log that results from replaying a sequence of blocks. */
export interface Replay<B extends { readonly header: ReplayedHeader }> {
  readonly blocks: LiveBlocks<B>;
  /**
   * Where the rebuilt log ends, even if the block that held its last entry is lost. The term is 0 if it is
   * unknown.
   */
  readonly end: LogEnd;
  /** The ranges of missing entries: no block holds them, or a lost block may have truncated them. */
  readonly gaps: readonly Gap[];
}

/**
 * Rebuilds a log from its blocks in number order. Each block truncates the log at its first index and appends
 * its entries, except that a repair block only fills in entries. A block that does not continue the log so
 * far must have followed blocks that are lost.
 *
 * @param below - Set if the snapshot for `floor` (the compaction point) is lost: the newest older snapshot,
 *   where the log must now start. The floor still shows that its entry is committed and which blocks are
 *   live, so blocks are replayed against it as usual. Entries between `below` and the floor that no block
 *   provides are reported as gaps.
 * @param row - See `LiveBlocks`.
 */
export function replay<B extends { readonly header: ReplayedHeader }>(
  live: readonly B[],
  floor: LogPosition | null,
  below: LogPosition | null = null,
  row?: RowFormat<B>,
): Replay<B> {
  const { index: floorIndex, term: floorTerm } = floor ?? { index: 0, term: 0 };
  const blocks = new LiveBlocks<B>(below === null ? null : { index: floorIndex, term: floorTerm }, row);
  const atFloor = (number: number): LogEnd => ({ number, index: floorIndex, term: floorTerm });
  let end = atFloor(0);
  for (const [position, block] of live.entries()) {
    const { number, firstIndex, entryCount, predecessor, repairs } = block.header;
    if (!continues(block.header, end, { isFirst: position === 0, floorIndex })) {
      blocks.noteLostBlocks(predecessor);
      end = predecessor.index > floorIndex ? predecessor : atFloor(predecessor.number);
    } else if (hasUnknownTerm(end, floorIndex) && predecessor.index === end.index && predecessor.term > 0) {
      blocks.notePosition(predecessor);
      end = predecessor;
    }
    if (repairs) {
      blocks.fill(block);
      end = { ...end, number };
      continue;
    }
    const index = firstIndex + entryCount - 1;
    const isSame = entryCount === 0 && index === end.index;
    blocks.add(block);
    if (index <= floorIndex) end = atFloor(number);
    else end = { number, index, term: isSame ? end.term : (blocks.knownTermAt(index) ?? 0) };
  }
  return { blocks, end, gaps: blocks.gaps({ floorIndex: below?.index ?? floorIndex, lastIndex: end.index }) };
}

/**
 * Whether the term at the log's end is unknown, which happens when a block truncated the log inside a missing
 * range.
 */
function hasUnknownTerm({ index, term }: LogEnd, floorIndex: Index): boolean {
  return term === 0 && index > floorIndex;
}

/**
 * Whether a block directly continues the log rebuilt so far, so that no block was lost in between. This
 * cannot be fully checked if the block followed others that compaction has since made obsolete.
 */
function continues(
  { predecessor, firstIndex, entryCount, repairs }: ReplayedHeader,
  end: LogEnd,
  { isFirst, floorIndex }: { readonly isFirst: boolean; readonly floorIndex: Index },
): boolean {
  if (!isFirst && predecessor.number !== end.number) return false;
  // A repair block only restores earlier entries, so its entries do not show where the log ends. If it is the
  // first block replayed, return false, so that the caller takes the log's end from the block's `predecessor`
  // header field.
  if (isFirst && repairs) return false;
  if (isFirst || predecessor.index <= floorIndex) {
    return firstIndex <= end.index + 1 || firstIndex + entryCount - 1 <= floorIndex;
  }
  const agrees = predecessor.term === end.term || hasUnknownTerm(end, floorIndex);
  return predecessor.index === end.index && agrees && firstIndex <= end.index + 1;
}

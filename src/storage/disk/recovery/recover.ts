import type { HardState } from '../../../raft/effect.ts';
import type { Index, TermRun } from '../../../raft/log/entry.ts';
import type { LogHole, LogPosition } from '../../contract.ts';
import type { BlockHeader, LogEnd } from '../format/block-header.ts';
import { isHole, lastBefore, type ReplayedHeader } from '../log/live-blocks.ts';
import { replay } from './replay.ts';

/** One group's raw on-disk state, which `recover` interprets. */
export interface Records {
  /** The group's blocks, in any order. The same number may appear twice, once intact and once not. */
  readonly blocks: readonly FoundBlock[];
  /**
   * Whether the group's last intact block is followed by bytes that belong to no identifiable block, and
   * whether they look torn or damaged. They could have been a block of this group.
   */
  readonly stray: Stray;
  readonly hardState: FoundHardState;
  /**
   * The highest durable block number as recorded in the `mark` (durability watermark) file, or 0 if there is
   * none.
   */
  readonly markedNumber: number;
  readonly floor: FoundFloor | 'damaged' | null;
  /**
   * Set if the snapshot for the floor (compaction point) is lost: the position of the newest intact older
   * snapshot, all zero if there is none. Absent or null otherwise. See classify-log.ts.
   */
  readonly below?: LogPosition | null;
}

/**
 * Classifies invalid bytes: `torn` if an interrupted write could have left them, `damaged` if it could not.
 */
export type Stray = 'none' | 'torn' | 'damaged';

export type FoundBlock =
  | ({ readonly intact: true } & ReplayedHeader &
      Pick<BlockHeader, 'hardStateTerm' | 'durableNumber' | 'voidFrom'>)
  /**
   * An invalid block. `torn` is true if part of it was never written, as after an interrupted write, and
   * false if it was corrupted later.
   */
  | { readonly intact: false; readonly number: number; readonly torn: boolean };

export type IntactBlock = Extract<FoundBlock, { intact: true }>;

export type FoundHardState =
  | { readonly kind: 'none' }
  | { readonly kind: 'found'; readonly hardState: HardState }
  | { readonly kind: 'damaged' };

export interface FoundFloor extends LogPosition {
  /**
   * The lowest block number still in use at this compaction point. Blocks with lower numbers are obsolete,
   * whatever their entry indexes are.
   */
  readonly lowestNumber: number;
  /** The highest block number that was durable when this compaction point was written. */
  readonly durableNumber: number;
}

/** A range of block numbers, inclusive at both ends. */
export interface NumberRange {
  readonly from: number;
  readonly to: number;
}

/** The result of recovering one group's log. Missing data is reported, never guessed. */
export type Verdict = OpenVerdict | RefusedVerdict;

/**
 * A recovery result that allows opening the log: at least a prefix of it, from the compaction point on, is
 * known.
 */
export type OpenVerdict = Opening &
  (
    | { readonly kind: 'clean' }
    /**
     * Entries are missing from the middle of the log, which a crash cannot cause. The end of the log is
     * known.
     */
    | {
        readonly kind: 'holes';
        readonly holes: readonly LogHole[];
        readonly end: LogPosition;
        /**
         * The numbers of the lost blocks that held the missing entries. Empty if a later compaction has made
         * all blocks with those numbers obsolete.
         */
        readonly missing: readonly NumberRange[];
      }
    /**
     * The end of the log is or may be missing, so the replica may have acknowledged entries that it no longer
     * has.
     */
    | { readonly kind: 'tail-lost'; readonly lost: NumberRange; readonly why: string }
  );

export type RefusedVerdict =
  /** The replica may have voted, but its term and vote are lost. */
  | { readonly kind: 'hard-state-lost'; readonly why: string }
  /** The compaction point is lost, so the start of the log is unknown. */
  | { readonly kind: 'floor-lost'; readonly why: string };

/**
 * The recovered state of a log, and the fields of its open record: the marker block that must be written
 * first, to exclude the blocks that recovery discarded.
 */
export interface Opening {
  readonly hardState: HardState;
  /** The numbers of the blocks that make up the log, in order. */
  readonly live: readonly number[];
  /**
   * Where the log ends according to its remaining blocks, even if the last entry itself is lost. The next
   * block written records this position in its `predecessor` header field.
   */
  readonly end: LogEnd;
  /** The index of the last entry before the first lost one, or of the log's last entry if none is lost. */
  readonly lastIndex: Index;
  /** The run-length encoded terms of the entries up to `lastIndex`. */
  readonly runs: readonly TermRun[];
  /**
   * The index from which the first block written after opening (the open record) truncates the log: just
   * after `end`, or just after `lastIndex` if no later entry is certain.
   */
  readonly cutFrom: Index;
  /** The number of the next block to write, higher than every block number seen on disk. */
  readonly nextNumber: number;
  /**
   * The first block number that recovery discards. Blocks `voidFrom` .. `nextNumber - 1` are not part of the
   * log: they were never acknowledged, or are given up because the end of the log is damaged.
   */
  readonly voidFrom: number;
}

const noHardState: HardState = { term: 0, votedFor: null };

/**
 * Classifies one group's on-disk state. The function is pure, so it can be tested on every state that a crash
 * or damage can leave.
 *
 * Let D be the highest block number known to be durable, according to the durability watermark, the floor
 * (compaction point), or any block, since each block records the highest durable number at its submission.
 * Every block up to D must be present or voided.
 *
 * At most one commit, the last, lies beyond D, and it has at most one block of this group: a block of a later
 * commit would have recorded it as durable. That commit may or may not have been synced. If its block is
 * intact it is kept, because it was submitted, whether or not it was acknowledged. If it is torn, it was
 * never synced and so never acknowledged, and it is discarded. If it looks corrupted rather than torn, it may
 * have been acknowledged, so it is reported as damage rather than silently discarded.
 *
 * One case is undetectable: a single power loss that tears or loses both the last synced block and its
 * watermark.
 */
export function recover(records: Records): Verdict {
  const { floor } = records;
  const first = floor === null || floor === 'damaged' ? 1 : floor.lowestNumber;
  const blocks = records.blocks.filter(({ number }) => number >= first);
  const intact = new Map<number, IntactBlock>();
  for (const block of blocks) if (block.intact) intact.set(block.number, block);
  const voided = voidedBy([...intact.values()]);
  const isAccountedFor = (number: number): boolean => intact.has(number) || voided(number);
  const durable = durableNumber(records, [...intact.values()], first);

  let kept = durable;
  while (intact.has(kept + 1)) kept += 1;
  const live: IntactBlock[] = [];
  for (let number = first; number <= kept; number += 1) {
    const block = intact.get(number);
    if (block !== undefined && !voided(number)) live.push(block);
  }
  const below = records.below ?? null;
  const replayed = replay(live.map(asBlock), floor === 'damaged' ? null : floor, below);

  const hardState = recoverHardState(records.hardState, live, replayed.end);
  if ('why' in hardState) return { kind: 'hard-state-lost', ...hardState };
  if (floor === 'damaged') {
    const why = 'the floor file is damaged or missing, so it is not known where the log begins';
    return { kind: 'floor-lost', why };
  }

  const seen = blocks.reduce((highest, { number }) => Math.max(highest, number), kept);
  const found = { live, floor, below, hardState, nextNumber: seen + 1 };
  const missing = missingRanges(first, durable, isAccountedFor);
  const highest = live.at(-1)?.number ?? first - 1;
  const lastMissing = missing.at(-1);
  if (lastMissing !== undefined && lastMissing.to > highest) {
    const why = `block ${durable} was durable, but the last block found is ${highest}`;
    return { kind: 'tail-lost', lost: lastMissing, why, ...openingWithoutTail(lastMissing.from, found) };
  }
  const hasCorruptBlock = blocks.some((block) => !block.intact && !block.torn && block.number > kept);
  // Damaged bytes of unknown ownership may have been this group's last block. But a group without a hard
  // state never wrote a block, so they cannot be its own.
  const strayDamage = records.stray === 'damaged' && records.hardState.kind === 'found';
  if (hasCorruptBlock || strayDamage) {
    const lost = { from: kept + 1, to: Math.max(kept + 1, seen) };
    const why =
      'the data after the last intact block was corrupted after it was written, and may have been acknowledged';
    return { kind: 'tail-lost', lost, why, ...openingWithoutTail(lost.from, found) };
  }
  const holes = replayed.gaps.filter(isHole);
  if (holes.length < replayed.gaps.length) {
    const lost = lastMissing ?? { from: kept, to: kept };
    const why = 'later blocks truncate the log inside the missing range, so the term at its end is unknown';
    return { kind: 'tail-lost', lost, why, ...openingWithoutTail(kept + 1, found) };
  }
  const { end } = replayed;
  const lastIndex = lastBefore(holes, end);
  const opening: Opening = {
    hardState,
    live: live.map(({ number }) => number),
    end,
    lastIndex,
    runs: replayed.blocks.runs({ floorIndex: (below ?? floor)?.index ?? 0, lastIndex }),
    cutFrom: end.index + 1,
    nextNumber: seen + 1,
    voidFrom: kept + 1,
  };
  if (holes.length > 0) return { ...opening, kind: 'holes', holes, missing };
  return { ...opening, kind: 'clean' };
}

/**
 * Builds the recovered state of a log whose tail is lost. It discards the blocks from number `lost` on, and
 * all entries after any earlier missing range.
 */
function openingWithoutTail(
  lost: number,
  found: {
    readonly live: readonly IntactBlock[];
    readonly floor: FoundFloor | null;
    readonly below: LogPosition | null;
    readonly hardState: HardState;
    readonly nextNumber: number;
  },
): Opening {
  const { floor, below, hardState, nextNumber } = found;
  const live = found.live.filter(({ number }) => number < lost);
  const { blocks, end, gaps } = replay(live.map(asBlock), floor, below);
  const lastIndex = lastBefore(gaps, end);
  return {
    hardState,
    live: live.map(({ number }) => number),
    end,
    lastIndex,
    runs: blocks.runs({ floorIndex: (below ?? floor)?.index ?? 0, lastIndex }),
    cutFrom: lastIndex + 1,
    nextNumber,
    voidFrom: lost,
  };
}

function asBlock(header: IntactBlock): { readonly header: IntactBlock } {
  return { header };
}

/**
 * Returns a predicate for the numbers of blocks that an earlier recovery discarded. The first block written
 * after each open (the open record) declares their range in `voidFrom`.
 */
export function voidedBy(
  blocks: readonly Pick<BlockHeader, 'number' | 'voidFrom'>[],
): (number: number) => boolean {
  const ranges = blocks
    // Skip empty ranges: opening an intact log also writes a marker block with `voidFrom` set, although no
    // block was discarded.
    .filter(({ number, voidFrom }) => voidFrom > 0 && voidFrom < number)
    .map(({ number, voidFrom }) => ({ from: voidFrom, to: number - 1 }));
  return (number) => ranges.some(({ from, to }) => from <= number && number <= to);
}

/**
 * Returns the highest block number known to be durable, from the watermark file, the compaction point and the
 * block headers. An open record (the first block written after opening a log) vouches for all earlier
 * numbers: it is submitted only after every earlier block that it does not discard is durable.
 */
function durableNumber(records: Records, blocks: readonly IntactBlock[], first: number): number {
  const { floor } = records;
  const durableAtFloor = floor === null || floor === 'damaged' ? 0 : floor.durableNumber;
  let durable = Math.max(first - 1, records.markedNumber, durableAtFloor);
  for (const block of blocks) {
    const durableAtBlock = block.voidFrom > 0 ? block.number - 1 : block.durableNumber;
    if (durableAtBlock > durable) durable = durableAtBlock;
  }
  return durable;
}

/** Returns the maximal ranges of block numbers within `from` .. `to` (inclusive) that are missing. */
function missingRanges(from: number, to: number, isAccountedFor: (number: number) => boolean): NumberRange[] {
  const ranges: { from: number; to: number }[] = [];
  for (let number = from; number <= to; number += 1) {
    if (isAccountedFor(number)) continue;
    const last = ranges.at(-1);
    if (last !== undefined && last.to === number - 1) last.to = number;
    else ranges.push({ from: number, to: number });
  }
  return ranges;
}

/**
 * Reconstructs a lost hard state from the blocks: their highest term, and no vote, since a vote is never
 * guessed. A running replica must not rely on the result.
 */
export function hardStateOf({ blocks }: Pick<Records, 'blocks'>): FoundHardState {
  let term = 0;
  for (const block of blocks) if (block.intact) term = Math.max(term, block.hardStateTerm);
  return { kind: 'found', hardState: { term, votedFor: null } };
}

/**
 * Checks the hard state against the blocks. A block is submitted only after the hard state of its term is
 * durable, so a block with a higher term proves that the hard state was lost.
 */
function recoverHardState(
  found: FoundHardState,
  live: readonly IntactBlock[],
  end: LogEnd,
): HardState | { readonly why: string } {
  if (found.kind === 'damaged') return { why: 'both copies of the hard state are damaged' };
  const hardState = found.kind === 'found' ? found.hardState : noHardState;
  let needed = end.term;
  for (const block of live) needed = Math.max(needed, block.hardStateTerm);
  if (needed <= hardState.term) return hardState;
  return {
    why: `a block was written in term ${needed}, but the hard state found is of term ${hardState.term}`,
  };
}

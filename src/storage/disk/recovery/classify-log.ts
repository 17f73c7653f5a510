import type { Index } from '../../../raft/log/entry.ts';
import type { LogHole, LogPosition, SnapshotMeta } from '../../contract.ts';
import type { StoredBlock } from '../log/stored-block.ts';
import type { FloorRecord } from '../metadata/floor-file.ts';
import { describeHoles } from './describe-verdict.ts';
import { type Records, recover, type Verdict } from './recover.ts';
import { replay } from './replay.ts';

/** One group's on-disk state, as input for `classifyLog`. */
export interface FoundGroup {
  readonly records: Records;
  /**
   * The result of calling `recover` on `records`: whether the log is intact, and if not, how it is damaged.
   */
  readonly verdict: Verdict;
  /** The stored floor (compaction point), or null if it is absent or damaged. */
  readonly floor: FloorRecord | null;
  /**
   * Returns the stored blocks that make up the log, in order, given the block numbers that `recover` reported
   * as live.
   */
  liveOf(numbers: readonly number[]): readonly StoredBlock[];
  /**
   * The newest intact snapshot, or null if there is none. If undefined, the floor (compaction point) is
   * trusted without checking for its snapshot.
   */
  readonly snapshot: SnapshotMeta | null | undefined;
  /**
   * Returns the last log position of a damaged snapshot that is newer than the newest intact one, or null if
   * there is none.
   */
  damagedAhead(): LogPosition | null;
  /** Finds the newest intact snapshot. This reads the whole snapshot, so it is only called when needed. */
  latest(): Promise<SnapshotMeta | null>;
}

/**
 * How a log should be opened, taking its blocks, its floor (compaction point) and its snapshots into account.
 */
export interface LogClassification {
  readonly verdict: Verdict;
  /**
   * The position after which the log starts: normally the compaction point stored on disk, or a snapshot's
   * last entry if damage makes the log start there instead.
   */
  readonly floor: FloorRecord | null;
  /**
   * The entries that the disk lost but that are not needed because a snapshot includes them, or null if there
   * are none.
   */
  readonly covered: CoveredHoles | null;
  /**
   * The compaction point as stored on disk, if the snapshot that replaced the entries up to it is lost.
   * Otherwise null.
   */
  readonly lostFloor: FloorRecord | null;
}

/**
 * Refines the result of `recover`, which ignores snapshots, using the log's snapshots. A snapshot may cover
 * missing entries, or may itself be missing or damaged.
 */
export async function classifyLog(found: FoundGroup): Promise<LogClassification> {
  const { records, verdict, floor, snapshot } = found;
  const asFound: LogClassification = { verdict, floor, covered: null, lostFloor: null };
  if (verdict.kind === 'hard-state-lost' || verdict.kind === 'floor-lost') return asFound;
  if (snapshot !== undefined) {
    const withoutSnapshot = classifyLostSnapshot(records, floor, snapshot);
    if (withoutSnapshot !== null) return { ...asFound, ...withoutSnapshot, lostFloor: floor };
  }
  if (verdict.kind === 'clean' && snapshot !== undefined) {
    return { ...asFound, verdict: classifyDamagedSnapshot(verdict, found.damagedAhead()) ?? verdict };
  }
  if (verdict.kind !== 'holes') return asFound;
  const { holes, end, live } = verdict;
  const logWithHoles = { records, floor, holes, end, live: found.liveOf(live) };
  const latest = snapshot === undefined ? await found.latest() : snapshot;
  return { ...asFound, ...skipCoveredHoles(logWithHoles, latest) };
}

/**
 * Classifies a log whose floor (compaction point) relies on a snapshot that is missing or damaged. A floor
 * becomes durable only after its snapshot (paper 7), and a snapshot is deleted only once a later one exists,
 * so the disk must have lost it.
 *
 * The snapshot held committed entries. Losing it is equivalent to a hole in the log, starting at index 1 or
 * after an older snapshot:
 *
 *    floor 7/3, blocks of 8 9            no snapshot          1 to 7 are missing
 *                                        a snapshot at 4      5 6 7 are missing
 *
 * The log's last index and term are still known, so the replica can vote safely (5.4.1), but it neither
 * campaigns nor applies entries. The floor identifies an entry that every leader's log holds (5.4.3), and any
 * replica that holds it also holds those before it (Log Matching, 5.3). They can be requested like those of
 * any hole, and a leader's snapshot replaces them if no replica has them.
 *
 * The floor on disk is kept. With or without its snapshot, it shows which blocks are live and that its entry
 * is committed. The log is classified again on every open, possibly with part of the hole filled.
 *
 * @param snapshot - The newest intact snapshot, or null if there is none.
 * @returns null if the floor's snapshot is not lost.
 */
function classifyLostSnapshot(
  records: Records,
  floor: FloorRecord | null,
  snapshot: SnapshotMeta | null,
): { readonly verdict: Verdict; readonly floor: FloorRecord } | null {
  if (floor === null || !isLost(floor, snapshot)) return null;
  const { index, term, configuration } = snapshot ?? { index: 0, term: 0, configuration: null };
  const below = { index, term };
  return { verdict: recover({ ...records, below }), floor: { ...floor, ...below, configuration } };
}

function isLost(floor: FloorRecord, snapshot: SnapshotMeta | null): boolean {
  return floor.index > (snapshot?.index ?? 0);
}

/**
 * Classifies a log that ends before a damaged snapshot. A snapshot from a leader may be acknowledged as soon
 * as it is durable, before the matching compaction point is written, so losing it loses the end of the
 * acknowledged log. A crash cannot cause this, because a snapshot file gets its final name only after its
 * content is synced.
 *
 * There is no way to know whether entries beyond the log's end were acknowledged, so the verdict is
 * `tail-lost`.
 *
 * @returns null if the log reaches the snapshot: it holds that entry, or one of a later term (paper 5.4.3).
 */
function classifyDamagedSnapshot(
  verdict: Extract<Verdict, { readonly kind: 'clean' }>,
  damaged: LogPosition | null,
): Verdict | null {
  const { end, nextNumber } = verdict;
  if (damaged === null || end.term > damaged.term) return null;
  if (end.term === damaged.term && end.index >= damaged.index) return null;
  const why = `the snapshot at index ${damaged.index} is damaged, and may have included entries that the log does not hold`;
  return { ...verdict, kind: 'tail-lost', lost: { from: nextNumber, to: nextNumber }, why };
}

/** A log in which recovery found holes: ranges of entries lost from its middle. */
export interface LogWithHoles {
  readonly records: Records;
  readonly floor: FloorRecord | null;
  readonly holes: readonly LogHole[];
  readonly end: LogPosition;
  /** The blocks that make up the log, in order. */
  readonly live: readonly StoredBlock[];
}

/** Entries that are missing from a log but included in a snapshot. */
export interface CoveredHoles {
  readonly holes: readonly Pick<LogHole, 'from' | 'to'>[];
  /** A description, for an operator, of the lost entries and the snapshot that covers them. */
  readonly report: string;
}

/**
 * Classifies a log again, ignoring the holes that a snapshot covers. Those entries are no longer needed, so
 * the log starts after the snapshot, as if it had been compacted before the damage. This applies only if the
 * log still holds the snapshot's last entry, beyond the hole. The floor (compaction point) on disk is
 * unchanged until the next one is written.
 *
 * @returns null if the snapshot covers no hole.
 */
function skipCoveredHoles(
  { records, floor, holes, end, live }: LogWithHoles,
  snapshot: SnapshotMeta | null,
): { readonly verdict: Verdict; readonly floor: FloorRecord; readonly covered: CoveredHoles } | null {
  const first = holes[0]?.from ?? 0;
  if (snapshot === null || first > snapshot.index) return null;
  if (replay(live, floor).blocks.termAt(snapshot.index) !== snapshot.term) return null;
  const { index, term, configuration } = snapshot;
  const raised = {
    index,
    term,
    configuration,
    lowestNumber: floor?.lowestNumber ?? 1,
    durableNumber: floor?.durableNumber ?? 0,
  };
  const covered = coveredUpTo(index, holes, end);
  return { verdict: recover({ ...records, floor: raised }), floor: raised, covered };
}

/**
 * Lists and describes the ranges of lost entries (holes) that a snapshot covers.
 *
 * @param index - The index of the snapshot's last entry. The log holds that entry, so a hole that starts
 *   before it also ends before it.
 */
export function coveredUpTo(index: Index, holes: readonly LogHole[], end: LogPosition): CoveredHoles {
  const within = holes.filter(({ from }) => from <= index);
  const report = `${describeHoles(within, { end, missing: [] })}. The snapshot at index ${index} covers the missing entries`;
  return { holes: within.map(({ from, to }) => ({ from, to })), report };
}

import type { LogPosition, SnapshotMeta } from '../../contract.ts';
import type { StoredBlock } from '../log/stored-block.ts';
import type { FloorRecord } from '../metadata/floor-file.ts';
import { type CoveredHoles, skipCoveredHoles } from './covered-holes.ts';
import { classifyDamagedSnapshot, classifyLostSnapshot } from './lost-snapshot.ts';
import type { Records, Verdict } from './recover.ts';

/** One group's on-disk state, as input for `classifyLog`. */
export interface FoundGroup {
  readonly records: Records;
  /** The result of calling `recover` on `records`. */
  readonly verdict: Verdict;
  /** The stored floor (compaction point), or null if it is absent or damaged. */
  readonly floor: FloorRecord | null;
  /** Returns the blocks that make up the log, in order, given their numbers from a verdict. */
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
  /** Where the log starts: the compaction point stored on disk, or the snapshot that is used in its place. */
  readonly floor: FloorRecord | null;
  /** The missing entries that a snapshot covers, or null if there are none. */
  readonly covered: CoveredHoles | null;
  /** The compaction point stored on disk if its snapshot is lost, and null otherwise. */
  readonly lostFloor: FloorRecord | null;
}

/**
 * Refines the verdict on a log's blocks using its snapshots. A snapshot may cover missing entries, or may
 * itself be missing or damaged.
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

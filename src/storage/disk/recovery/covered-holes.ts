import type { Index } from '../../../raft/log/entry.ts';
import type { LogHole, LogPosition, SnapshotMeta } from '../../contract.ts';
import type { StoredBlock } from '../log/stored-block.ts';
import type { FloorRecord } from '../metadata/floor-file.ts';
import { describeHoles } from './describe-verdict.ts';
import { type Records, recover, type Verdict } from './recover.ts';
import { replay } from './replay.ts';

/** A log in which recovery found holes. */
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
  /** A description for an operator. */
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
export function skipCoveredHoles(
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
 * @param index - The index of the snapshot's last entry. The log holds that entry, so a hole that starts
 *   before it also ends before it.
 */
export function coveredUpTo(index: Index, holes: readonly LogHole[], end: LogPosition): CoveredHoles {
  const within = holes.filter(({ from }) => from <= index);
  const report = `${describeHoles(within, { end, missing: [] })}. The snapshot at index ${index} covers the missing entries`;
  return { holes: within.map(({ from, to }) => ({ from, to })), report };
}

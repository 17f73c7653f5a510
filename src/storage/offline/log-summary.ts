import type { Index, Term, TermRun } from '../../raft/log/entry.ts';
import type { LogPosition } from '../contract.ts';

/** A summary of a replica's log that suffices to compare it with another, without reading any entry. */
export interface HeldLog {
  /** The position of the latest snapshot, all zero if there is none. All entries up to it are committed. */
  readonly snapshot: LogPosition;
  /** The compaction point, after which the log starts. It is never beyond the snapshot. */
  readonly floor: LogPosition;
  readonly runs: readonly TermRun[];
  readonly lastIndex: Index;
}

/** Returns the term at an index, or null if the index is below the compaction point or beyond the end. */
export function termAtIndex(log: HeldLog, index: Index): Term | null {
  if (index < log.floor.index || index > log.lastIndex) return null;
  return runAt(log, index).term;
}

export function lastOf(log: HeldLog): LogPosition {
  return { index: log.lastIndex, term: runAt(log, log.lastIndex).term };
}

/**
 * Compares logs as in an election (paper 5.4.1): by last term, then by length. The result is positive if `a`
 * is more up to date.
 */
export function compareLogs(a: HeldLog, b: HeldLog): number {
  const [lastA, lastB] = [lastOf(a), lastOf(b)];
  return lastA.term - lastB.term || lastA.index - lastB.index;
}

/**
 * Returns the highest index up to which `log` is known to contain the entries of `other`. By Log Matching,
 * two logs with an entry of the same index and term agree up to it. The result is at least the index of
 * `log`'s snapshot, because any different entry that `other` has up to there was never committed.
 */
export function lastMatchingIndex(log: HeldLog, other: HeldLog): Index {
  let index = Math.min(log.lastIndex, other.lastIndex);
  const lowest = Math.max(log.floor.index, other.floor.index, log.snapshot.index);
  while (index >= lowest) {
    const [run, otherRun] = [runAt(log, index), runAt(other, index)];
    if (run.term === otherRun.term) return index;
    index = Math.max(run.firstIndex, otherRun.firstIndex) - 1;
  }
  return log.snapshot.index;
}

function runAt(log: HeldLog, index: Index): TermRun {
  let found: TermRun = { term: log.floor.term, firstIndex: log.floor.index };
  for (const run of log.runs) if (run.firstIndex <= index) found = run;
  return found;
}

import type { Index, Term, TermRun } from '../../raft/log/entry.ts';
import type { LogPosition } from '../contract.ts';

/** The log chosen for recovering a cluster, and the entries of other logs that it lacks. */
export interface Choice {
  /**
   * The position, in the list passed to `chooseSurvivor`, of the log from which the cluster will be
   * recovered.
   */
  readonly chosen: number;
  /**
   * The entries of the other surviving logs that conflict with the chosen log or extend beyond it, and so are
   * not recovered.
   */
  readonly leftOut: readonly LeftOut[];
}

export interface LeftOut {
  /** The position, in the list passed to `chooseSurvivor`, of the log that holds these discarded entries. */
  readonly by: number;
  readonly from: Index;
  readonly to: LogPosition;
}

/**
 * Chooses the log from which to recover a cluster. `logs` must not be empty.
 *
 * The only thing that a single replica's disk proves is that its snapshot is committed. The chosen log must
 * therefore contain the last entry of the latest snapshot among all survivors. Among such logs the most
 * up-to-date one wins, compared as in an election (paper 5.4.1): by last term, then by last index. This
 * guarantees the following:
 *
 * - *If the survivors are a quorum*, the log holds every committed entry, because it would win an election
 *   among them (Leader Completeness).
 * - *If another survivor's log is a prefix of it*, nothing of that log is lost. Of two logs with the same
 *   last term, the shorter is a prefix: both got that term's entries from its only leader (Log Matching).
 * - *If the logs diverge*, the committed one cannot be determined. Here terms are in parentheses, C, D and E
 *   are lost, and index 2 is in question:
 *
 *      A  1(1) 2(2)          A led term 2, elected by D and E, and was partitioned away
 *      B  1(1) 2(1)          received entry 2 of term 1 from C before that
 *      C  1(1) 2(1) 3(3)     led term 3, elected by D and E, and replicated both entries to them: committed
 *
 * In this example A is more up to date, but its entry 2 was never committed. Had C never come back, A might
 * have replicated its own entry to D and E, and the disks of A and B would look the same. So the conflicting
 * entries are reported for the operator to decide. To recover from B's log, pass only B.
 */
export function chooseSurvivor(logs: readonly HeldLog[]): Choice {
  const snapshot = logs.reduce((latest, log) => (log.snapshot.index > latest.index ? log.snapshot : latest), {
    index: 0,
    term: 0,
  });
  const containsSnapshot = (log: HeldLog): boolean => termAtIndex(log, snapshot.index) === snapshot.term;
  let chosen = -1;
  let best: HeldLog | undefined;
  for (const [position, log] of logs.entries()) {
    if (!containsSnapshot(log) || (best !== undefined && compareLogs(log, best) <= 0)) continue;
    best = log;
    chosen = position;
  }
  if (best === undefined)
    throw new Error('cannot choose a log to recover the cluster from: the list of surviving logs is empty');
  const leftOut: LeftOut[] = [];
  for (const [by, log] of logs.entries()) {
    const from = lastMatchingIndex(best, log) + 1;
    if (from <= log.lastIndex) leftOut.push({ by, from, to: lastOf(log) });
  }
  return { chosen, leftOut };
}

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

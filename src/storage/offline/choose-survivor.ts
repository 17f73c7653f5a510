import type { Index } from '../../raft/log/entry.ts';
import type { LogPosition } from '../contract.ts';
import { compareLogs, type HeldLog, lastMatchingIndex, lastOf, termAtIndex } from './log-summary.ts';

/** The log chosen for recovering a cluster, and the entries of other logs that it lacks. */
export interface Choice {
  /** The position of the chosen log in the input list. */
  readonly chosen: number;
  /** The entries of other logs that conflict with the chosen log or extend beyond it. */
  readonly leftOut: readonly LeftOut[];
}

export interface LeftOut {
  /** The position, in the input list, of the log that holds these entries. */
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
  if (best === undefined) throw new Error('there is no log to choose');
  const leftOut: LeftOut[] = [];
  for (const [by, log] of logs.entries()) {
    const from = lastMatchingIndex(best, log) + 1;
    if (from <= log.lastIndex) leftOut.push({ by, from, to: lastOf(log) });
  }
  return { chosen, leftOut };
}

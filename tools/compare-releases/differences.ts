import type { Outcome, Tally } from './run.ts';

/** One respect in which a build has done clearly worse than a release. */
export interface Difference {
  readonly measure: 'calls' | 'leader changes' | 'failover';
  /** For `calls`, the position of the group of callers, or null for all groups together. */
  readonly group: number | null;
  readonly ours: number;
  readonly theirs: number;
}

/** Builds time their batches differently, so a few calls can fall on either side of a timeout or an outage. */
const CALLS_MARGIN = { min: 3, ofCompleted: 0.05, ofFailed: 0.02 };
/** The last heartbeat precedes an outage by up to 100 ms, and a split vote takes a round trip longer to notice. */
const FAILOVER_MARGIN_MS = 250;

/** Returns the respects in which `ours` is clearly worse than `theirs`. */
export function differencesOf(ours: Outcome, theirs: Outcome): Difference[] {
  const differences: Difference[] = [];
  for (const group of [null, ...(ours.groups.length > 1 ? ours.groups.keys() : [])]) {
    const [one, other] = [tallyOf(ours, group), tallyOf(theirs, group)];
    if (isClearlyFewer(one, other))
      differences.push({ measure: 'calls', group, ours: one.completed, theirs: other.completed });
  }
  if (ours.leaderChanges > theirs.leaderChanges)
    differences.push({
      measure: 'leader changes',
      group: null,
      ours: ours.leaderChanges,
      theirs: theirs.leaderChanges,
    });
  const failover = { ours: meanOf(ours.failoversMs), theirs: meanOf(theirs.failoversMs) };
  if (failover.ours > failover.theirs + FAILOVER_MARGIN_MS)
    differences.push({ measure: 'failover', group: null, ...failover });
  return differences;
}

function isClearlyFewer(ours: Tally, { completed, failed }: Tally): boolean {
  const { min, ofCompleted, ofFailed } = CALLS_MARGIN;
  return completed - ours.completed > Math.max(min, ofCompleted * completed, ofFailed * failed);
}

/** Returns the tally of one group, or of all. */
function tallyOf({ groups }: Outcome, group: number | null): Tally {
  const counted = group === null ? groups : groups.slice(group, group + 1);
  const sum = { completed: 0, failed: 0 };
  for (const { completed, failed } of counted) {
    sum.completed += completed;
    sum.failed += failed;
  }
  return sum;
}

export function describeDifference({ measure, group, ours, theirs }: Difference): string {
  const figures = `${ours}, against ${theirs} in the previous release`;
  if (measure === 'failover') return `milliseconds until a new leader: ${figures}`;
  if (measure === 'leader changes') return `changes of the leader: ${figures}`;
  return `completed calls of ${group === null ? 'all groups' : `group ${group + 1}`}: ${figures}`;
}

/** The mean of no values is NaN, which is neither better nor worse than any other. */
function meanOf(values: readonly number[]): number {
  return Math.round(values.reduce((sum, value) => sum + value, 0) / values.length);
}

import { canLeadAlone } from '../membership/membership.ts';
import type { RaftState } from '../state.ts';
import type { FreshAsOf } from './state.ts';

/**
 * Distinguishes a busy replica from one that is behind. Only readiness depends on this, and no read does.
 *
 * A slow command, or a queue of quick ones, makes the state of every replica stale at once. If that failed
 * readiness, a load balancer would take the whole cluster out of service. A replica therefore gets more time
 * to apply entries than to receive them. One that has missed entries must first apply those.
 */

/** Returns the staleness up to which a state or a log counts as current. */
export const currentWithinMs = ({ options }: RaftState): number => 2 * options.electionTimeoutMaxMs;

const appliedWithinMs = ({ options }: RaftState): number => 10 * options.electionTimeoutMaxMs;

/** Returns whether the state was current a short while ago, and the log has been current ever since. */
export function isKeepingUp(state: RaftState): boolean {
  const { now, wokeAt, stall } = state;
  const { proven, replicated } = state.freshness;
  // A quiescent replica gets no proofs, but has applied every entry until it wakes.
  const appliedAt = Math.max(proven?.at ?? Number.NEGATIVE_INFINITY, wokeAt ?? Number.NEGATIVE_INFINITY);
  if (stall.stateMachineStalled || now - appliedAt > appliedWithinMs(state)) return false;
  if (canLeadAlone(state)) return true;
  const gapMaxMs = currentWithinMs(state);
  return replicated !== null && replicated.from - appliedAt <= gapMaxMs && now - replicated.to <= gapMaxMs;
}

/** Records what a freshness proof (freshness.ts) shows about the log, whether or not its index is applied. */
export function recordReplicated(state: RaftState, fresh: FreshAsOf): void {
  const { freshness, commitIndex } = state;
  const { replicating, replicated } = freshness;
  // Under load, a follower may never have the entries of the latest proof yet, so an earlier one waits for them.
  const proof = fresh.index <= commitIndex ? fresh : (replicating ?? fresh);
  if (proof.index > commitIndex) {
    freshness.replicating = proof;
    return;
  }
  freshness.replicating = proof === fresh ? null : fresh;
  if (replicated === null || proof.at - replicated.to > currentWithinMs(state))
    freshness.replicated = { from: proof.at, to: proof.at };
  else if (proof.at > replicated.to) freshness.replicated = { from: replicated.from, to: proof.at };
}

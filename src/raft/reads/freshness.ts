import { canLeadAlone } from '../membership/membership.ts';
import type { ProvenFreshness } from '../message.ts';
import type { Progress } from '../replication/progress.ts';
import type { RaftState } from '../state.ts';
import { recordReplicated } from './keeping-up.ts';
import { type FreshAsOf, noFreshness } from './state.ts';

/**
 * Freshness proofs, which bound the staleness of a local read without contacting another replica. Clocks are
 * not synchronized, so a follower can measure staleness only on its own clock, from an event of its own:
 *
 * 1. The follower stamps each heartbeat response with its current time.
 * 2. After receiving the stamp, the leader sends another heartbeat round. When a quorum acknowledges that
 *   round, the leader knows that it was still the leader after the stamp was issued.
 * 3. The leader returns the stamp with its commit index. Every entry that had been reported as committed when
 *   the stamp was issued is at or below that index.
 * 4. Once the follower has applied that index, its staleness is at most the age of the stamp.
 *
 * For example:
 *
 *     follower   acks round 7, stamp 1200                                  receives stamp 1200, index 40
 *     leader              receives the stamp   sends 8   quorum acks 8   sends 9
 *
 * A ReadIndex response (read-index.ts) is a proof too, and takes one round trip instead of two heartbeat intervals. Its
 * index covers every entry that had been reported as committed when the read was requested, which is what makes that
 * read linearizable. So the time of the request serves as the stamp. A read that allows a lease proves nothing, because
 * a bound on staleness must not depend on the other replicas' clocks.
 *
 * The leader needs no stamp for itself: it uses the send time of the latest round that a quorum acknowledged.
 */

/**
 * Returns an upper bound on the staleness of the locally applied state in milliseconds, or null if no bound
 * is known.
 */
export function stalenessMs(state: RaftState): number | null {
  proveAlone(state);
  const { proven } = state.freshness;
  return proven === null ? null : state.now - proven.at;
}

/**
 * Nothing can be committed without a sole voter, so its commit index is always current and needs no heartbeat
 * round as proof. A leader without peers sends no periodic heartbeats, so it also takes a proof just before each
 * commit. Otherwise its staleness under load would be the time since a caller last asked for it.
 */
export function proveAlone(state: RaftState): void {
  const { role, commitIndex, termStartIndex, now } = state;
  if (role === 'leader' && commitIndex >= termStartIndex && canLeadAlone(state)) {
    recordFreshness(state, { at: now, index: commitIndex });
  }
}

export function recordFreshness(state: RaftState, fresh: FreshAsOf): void {
  const { freshness, appliedIndex } = state;
  const { anomalyAt } = freshness;
  if ((anomalyAt !== null && fresh.at <= anomalyAt) || fresh.at > state.now) return;
  recordReplicated(state, fresh);
  if (fresh.index > appliedIndex) freshness.applying ??= fresh;
  else if (freshness.proven === null || fresh.at > freshness.proven.at) freshness.proven = fresh;
}

/**
 * Tightens the bound on the staleness of local reads when possible. A pending freshness proof says that the
 * log up to some index was current at some time, and it takes effect here once the state machine has applied
 * that index.
 */
export function promoteFreshness(state: RaftState): void {
  const { freshness, appliedIndex } = state;
  const { applying } = freshness;
  if (applying === null || applying.index > appliedIndex) return;
  freshness.applying = null;
  recordFreshness(state, applying);
}

/**
 * Discards the freshness proofs (the timestamps that bound the staleness of local reads) after a clock
 * anomaly, because their age can no longer be measured.
 */
export function invalidateFreshness(state: RaftState): void {
  state.freshness = { ...noFreshness, sleptMs: state.freshness.sleptMs, anomalyAt: state.now };
}

/**
 * Accounts for the monotonic clock having stopped for `byMs` while the machine was suspended. Every timestamp
 * that bounds the staleness of local reads becomes that much older, including those that were sent in
 * heartbeat responses and that the leader has not echoed yet.
 */
export function ageFreshness({ freshness }: RaftState, byMs: number): void {
  const aged = (fresh: FreshAsOf | null): FreshAsOf | null =>
    fresh === null ? null : { ...fresh, at: fresh.at - byMs };
  freshness.proven = aged(freshness.proven);
  freshness.applying = aged(freshness.applying);
  if (freshness.anomalyAt !== null) freshness.anomalyAt -= byMs;
  freshness.sleptMs += byMs;
}

/**
 * Returns the timestamp for a heartbeat response: the current time, including time during which the machine
 * was suspended.
 */
export function stampNow({ now, freshness }: RaftState): number {
  return now + freshness.sleptMs;
}

/**
 * Updates a follower's staleness bound. The leader has returned `stamp`, a timestamp from one of this
 * process's heartbeat responses or reads, with an `index` that covers every entry reported as committed by that time.
 */
export function onStampProven(state: RaftState, { stamp, index }: Omit<ProvenFreshness, 'boot'>): void {
  recordFreshness(state, { at: stamp - state.freshness.sleptMs, index });
}

/**
 * Records on the leader the timestamp from a follower's heartbeat response. Once a quorum has acknowledged
 * the next heartbeat round, the leader returns the timestamp with its commit index, which lets the follower
 * bound its staleness. Only one timestamp per peer is pending at a time; newer ones are ignored meanwhile. A
 * leader records none until it has committed an entry of its own term, because its commit index may be out of
 * date before then (paper 8).
 */
export function recordStamp(
  { commitIndex, termStartIndex, lastRound }: RaftState,
  progress: Progress,
  { boot, stamp }: { readonly boot: number; readonly stamp: number },
): void {
  if (progress.stamped !== null || commitIndex < termStartIndex) return;
  progress.stamped = { boot, stamp, round: lastRound + 1 };
}

/**
 * Called on the leader after a quorum has acknowledged heartbeat round `confirmedRound`. Each follower
 * timestamp that arrived before that round was sent is paired with the current commit index. The next
 * heartbeat returns the pair, which lets the follower bound the staleness of its reads.
 */
export function proveStamps(state: RaftState, confirmedRound: number): void {
  for (const progress of state.progress) {
    const { stamped } = progress;
    if (stamped === null || stamped.round > confirmedRound) continue;
    progress.stamped = null;
    progress.provenFreshness = { boot: stamped.boot, stamp: stamped.stamp, index: state.commitIndex };
  }
}

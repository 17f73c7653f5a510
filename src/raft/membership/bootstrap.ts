import type { Context } from '../context.ts';
import { type ClusterId, sameMember } from '../identity.ts';
import { InvariantViolation } from '../invariant-violation.ts';
import { appendEntry, saveHardState } from '../log/log-changes.ts';
import type { RaftState } from '../state.ts';
import type { Configuration } from './configuration.ts';
import { isVoter } from './configuration.ts';

/**
 * Bootstraps a cluster by appending its configuration as entry 1, as if this replica had elected itself in
 * term 1. It also votes for itself in term 1, so that no other replica leads that term. It then campaigns
 * normally, without delay: an empty replica has never followed a leader, so no leader is relying on it not to
 * vote.
 */
export function bootstrapCluster(context: Context, clusterId: ClusterId, configuration: Configuration): void {
  const { state } = context;
  if (!logIsEmpty(state)) {
    throw new InvariantViolation(
      `cannot bootstrap a replica that is not empty: term ${state.hardState.term}, last index ${state.log.lastIndex}`,
    );
  }
  if (!isVoter(configuration, state.self)) {
    throw new InvariantViolation(
      `cannot bootstrap a cluster in which ${state.self.id} (${state.self.incarnation}) is not a voter`,
    );
  }
  joinCluster(state, clusterId);
  if (state.hardState.term === 0) saveHardState(state, 1, state.self);
  appendEntry(context, { kind: 'configuration', index: 1, term: 1, clusterId, configuration });
  state.timers.election = state.now;
}

/**
 * Whether the replica has no entry, no snapshot and no term, or holds only the vote of an interrupted bootstrap.
 * The hard state can reach the disk before entry 1, and a sole voter is already campaigning in term 2 by then. A
 * candidate's vote counts only once its write, and so every earlier entry, is durable. A replica that voted for
 * itself and has neither an entry nor a lost one has therefore never led, and no other replica has its entry 1.
 */
export function logIsEmpty({ log, hardState, lostEntries, self }: RaftState): boolean {
  if (log.lastIndex > 0 || log.floorIndex > 0) return false;
  const { term, votedFor } = hardState;
  return term === 0 || (!lostEntries && votedFor !== null && sameMember(votedFor, self));
}

export function joinCluster(state: RaftState, clusterId: ClusterId): void {
  if (state.clusterId !== null && state.clusterId !== clusterId) {
    throw new InvariantViolation(`${state.self.id} belongs to cluster ${state.clusterId}, not ${clusterId}`);
  }
  state.clusterId = clusterId;
}

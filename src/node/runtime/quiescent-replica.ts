import type { RaftOptions } from '../../raft/options.ts';
import { idleStateOf, peersInContact } from '../../raft/quiescence.ts';
import type { RestingReplica } from '../../transport/contract.ts';
import type { Replica } from './replica.ts';

/**
 * Creates the interface through which a `RaftHost` quiesces this replica (pauses its heartbeats while its
 * group is idle) and wakes it again.
 */
export function quiescentReplica(
  { heartbeatIntervalMs, electionTimeoutMinMs }: RaftOptions,
  replica: Replica,
): RestingReplica {
  // Quiescence would stop the election timers that the trial of a migration has postponed.
  const awaitsTrial = (): boolean => {
    const agreement = replica.running?.agreement;
    return agreement !== undefined && (agreement.isTrying || agreement.notices.isObeying);
  };
  return {
    heartbeatIntervalMs,
    electionTimeoutMinMs,
    onStirred: (callback) => {
      replica.notifyActivity = callback;
    },
    get rests() {
      return replica.running?.state.rests === true;
    },
    offer: () => {
      const state = replica.running?.state;
      if (state?.role !== 'leader' || state.rests || awaitsTrial()) return null;
      const still = idleStateOf(state);
      return still === null ? null : { still, members: peersInContact(state).map(({ member }) => member.id) };
    },
    rest: () => replica.input((now, raft) => raft.quiesce(now)),
    restUnder: (leader, still) =>
      !awaitsTrial() && (replica.withCore((now, raft) => raft.quiesceUnder(now, leader, still)) ?? false),
    wake: (unheardMs) => replica.input((now, raft) => raft.wake(now, unheardMs)),
  };
}

import type { RaftOptions } from '../raft/options.ts';
import { idleStateOf, peersInContact } from '../raft/quiescence.ts';
import type { Raft } from '../raft/raft.ts';
import type { RestingReplica } from '../transport/contract.ts';

/**
 * Creates the interface through which a host quiesces and wakes this replica.
 *
 * @param core - Returns the Raft core, or null while the storage is not open.
 */
export function quiescentReplica(
  { heartbeatIntervalMs, electionTimeoutMinMs }: RaftOptions,
  core: () => Raft | null,
  input: (feed: (now: number, core: Raft) => void) => void,
  onStirred: RestingReplica['onStirred'],
): RestingReplica {
  return {
    heartbeatIntervalMs,
    electionTimeoutMinMs,
    onStirred,
    get rests() {
      return core()?.state.rests === true;
    },
    offer: () => {
      const state = core()?.state;
      if (state?.role !== 'leader' || state.rests) return null;
      const still = idleStateOf(state);
      return still === null ? null : { still, members: peersInContact(state).map(({ member }) => member.id) };
    },
    rest: () => input((now, raft) => raft.quiesce(now)),
    restUnder: (leader, still) => {
      let rests = false;
      input((now, raft) => {
        rests = raft.quiesceUnder(now, leader, still);
      });
      return rests;
    },
    wake: (unheardMs) => input((now, raft) => raft.wake(now, unheardMs)),
  };
}

import type { Context } from '../context.ts';
import { InvariantViolation } from '../invariant-violation.ts';
import { appendNoop } from '../log/proposals.ts';
import { resetReadsOnElection } from '../reads/waiting-reads.ts';
import { syncPeersWithConfiguration } from '../replication/peers.ts';
import { fullHeadStartMs } from './election-timer.ts';
import { setLeader, setRole } from './roles.ts';
import { watchStall } from './stall.ts';

/** Makes a candidate the leader after a quorum has voted for it in the current term. */
export function becomeLeader(context: Context): void {
  const { state } = context;
  const { log, hardState } = state;
  // Leader Completeness (paper 5.4.3): a candidate whose log lacks a committed entry cannot win an election.
  if (log.lastIndex < state.commitIndex) {
    throw new InvariantViolation(
      `elected in term ${hardState.term} with a log that ends at ${log.lastIndex}, ` +
        `below the commit index ${state.commitIndex}`,
    );
  }
  state.votes = [];
  state.timers.election = null;
  // The followers restore their delays when they hear from this leader. If it kept its reduced one, it would win every
  // later election too, even if it is deposed each time because its links are saturated.
  state.headStartMs = fullHeadStartMs(state.options);
  state.settledIndex = state.commitIndex;
  // Set `termStartIndex` first, because reads and staleness bounds use it to wait until an entry of this term
  // is committed. The calls below can send a heartbeat round, which a sole voter confirms at the moment it
  // sends it.
  state.termStartIndex = log.lastIndex + 1;
  setRole(context, 'leader', 'elected by a quorum');
  setLeader(context, state.self);

  state.leadingSince = state.now;
  state.leaseForfeited = false;
  state.fitness.peers = [];
  for (const known of state.boots) known.sinceRound = 0;
  resetReadsOnElection(state);
  watchStall(state);
  // Create the peers' progress before appending the no-op, so that their nextIndex points at the no-op.
  syncPeersWithConfiguration(context);
  appendNoop(context);
}

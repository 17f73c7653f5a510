import { sameMember } from '../../raft/identity.ts';
import { isMember, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import { isFreshnessSuspended } from '../../raft/quiescence.ts';
import type { Replica } from '../replica.ts';
import { whyNoLeader } from '../requests/why-no-leader.ts';

/**
 * Returns the reason why this replica is not ready, or null if it is ready and another replica may be
 * stopped. A ready replica is a member, has an intact log, and has recently applied every committed entry, as
 * confirmed by the leader (raft/reads/freshness.ts). A ready majority therefore keeps working when any other
 * replica is closed, and has every command that was acknowledged to a caller.
 */
export function whyNotReady({ running, stopped }: Replica, stalenessMs: number | null): string | null {
  if (stopped !== undefined) return 'the replica has stopped';
  if (running === null) return 'the storage is being reopened';
  const { state } = running;
  if (state.leader === null) return `no leader is known: ${whyNoLeader(running)}`;
  const configuration = currentConfiguration(state);
  const { self } = state;
  if (!isMember(configuration, self)) return 'the replica has not been admitted to the cluster yet';
  // A replica that lost its disk first catches up, and only then replaces its previous incarnation.
  const isReplacing = members(configuration).some((one) => one.id === self.id && !sameMember(one, self));
  if (isReplacing) return 'the replica has not yet replaced its previous incarnation, whose disk was wiped';
  if (running.repair.damage !== null) return 'the log is being repaired';
  // Freshness is not proven while a group is quiescent or has just woken, but the other replicas confirmed
  // moments ago that there are no new entries.
  if (isFreshnessSuspended(state)) return null;
  const stalenessMaxMs = 2 * state.options.electionTimeoutMaxMs;
  if (stalenessMs !== null && stalenessMs <= stalenessMaxMs) return null;
  if (state.stall.diskNearlyFull)
    return 'the disk is nearly full, so the replica accepts no entries and may be missing some';
  if (stalenessMs === null)
    return 'the replica has not yet confirmed that it has applied all committed entries';
  return `the replica last confirmed ${Math.round(stalenessMs)} ms ago that it had applied all committed entries`;
}

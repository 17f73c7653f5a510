import type { NodeId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import { isMember, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { RaftState } from '../../raft/state.ts';
import { quorumOf } from './quorum-status.ts';
import type { ReplicaHandle } from './replica-handle.ts';

/** A damaged replica does not campaign, so it cannot tell which members would respond. */
const DAMAGED =
  'the disk of this replica lost entries, so it cannot lead, and votes only for a candidate that is known to have them. ' +
  'Start every member that is down. If that elects no leader, stop them all, and give their directories and those of ' +
  'recently removed members to `kontiki recover`';

const FAR_BEHIND =
  "the leader's state machine is far behind its log, so commands wait their turn; send fewer";

type WaitingReplica = Pick<ReplicaHandle, 'running' | 'lost'>;

/** Explains why reads are not being granted, for error messages. */
export function whyReadsWait(replica: WaitingReplica): string {
  const { running } = replica;
  if (running === null) return whyNoLeader(replica);
  const { state } = running;
  if (state.leader === null) return `no leader is known: ${whyNoLeader(replica)}`;
  if (state.role !== 'leader') return `the leader, ${state.leader.id}, has not answered`;
  const missing = quorumOf(state).missing.map(({ id }) => id);
  if (missing.length > 0) return `this leader has no response from ${missing.join(', ')}`;
  return state.commitIndex < state.termStartIndex
    ? 'this leader has not committed an entry of its own term yet'
    : 'this leader is waiting for heartbeat responses';
}

/**
 * Explains why proposals are not being committed. Returns null if a leader is known and a quorum is
 * reachable; the proposals are then waiting for something else, such as `apply`.
 */
export function whyProposalsWait(replica: WaitingReplica): string | null {
  const { running } = replica;
  const isDecided = running !== null && running.state.leader !== null && quorumOf(running.state).reachable;
  if (!isDecided) return whyReadsWait(replica);
  return running.agreement?.whyProposalsArePaused ?? (running.gate?.isClosed ? FAR_BEHIND : null);
}

/**
 * Explains why this replica cannot reach a granted read index until its disk has free space again. Returns
 * null if it can reach the index.
 */
export function whyNotAnswered({ stall, log }: RaftState, index: Index): string | null {
  if (!stall.diskNearlyFull || index <= log.lastIndex) return null;
  return `its disk is nearly full, so it accepts no entries and lacks those after ${log.lastIndex}; try another replica`;
}

/**
 * Explains why this replica knows no leader, for error messages. `running` is null while the storage is being
 * reopened.
 */
export function whyNoLeader({ running, lost }: WaitingReplica): string {
  if (running === null) return lost?.report ?? 'the storage is being reopened';
  const { state } = running;
  const { diagnostics, retirement } = running.startup;
  if (retirement?.report) return retirement.report;
  const rollback = running.boots?.rollbacks.report ?? null;
  if (rollback !== null) return rollback;
  const listed = members(currentConfiguration(state));
  if (listed.length === 0) return diagnostics.whyNotAdmitted();
  const { missing, reachable } = quorumOf(state);
  // Suggest `kontiki recover` only if every unreachable member is running as another incarnation, that is,
  // without its old data. While one of them could still be started with its data, starting it is the right
  // fix.
  if (!reachable && missing.every(({ id }) => runsAsOtherIncarnation(state, id)))
    return describeLoneSurvivor(state);
  if (state.hardState.missing !== undefined) return DAMAGED;
  const refusal = missing.map(({ id }) => running.releases?.refusalOf(id)).find((why) => why);
  if (refusal) return refusal;
  const silent = missing.map(({ id }) => {
    const addresses = listed.filter((member) => member.id === id).map(({ address }) => address);
    return `${id} at ${addresses.join(' or ')}`;
  });
  if (silent.length === 0) return 'none is elected yet';
  return [
    `no response from ${silent.join(', ')}`,
    ...diagnostics.whySilent(missing.map(({ id }) => id)),
  ].join('; ');
}

/**
 * Returns whether a server with this id is asking to join with an incarnation that the configuration does not
 * list.
 */
function runsAsOtherIncarnation(state: RaftState, id: NodeId): boolean {
  const configuration = currentConfiguration(state);
  return state.newcomers.some(
    ({ member, isSilent }) => member.id === id && !isSilent && !isMember(configuration, member),
  );
}

/**
 * Returns advice for a replica whose unreachable members are all running, but without this cluster's data.
 * The replica's storage may be the last copy of the cluster, or a leftover from an old one; only an operator
 * can know which.
 */
function describeLoneSurvivor(state: RaftState): string {
  const { clusterId, self } = state;
  const others = quorumOf(state).missing.map(({ id }) => id);
  return (
    `the storage of ${self.id} belongs to cluster ${clusterId}, but that cluster's data is missing on ${others.join(', ')}. ` +
    'It may be the last copy, so keep it: `kontiki recover` creates a new cluster from it. ' +
    `Only if that cluster is unwanted, stop ${self.id}, move its directory aside, and then restart ${[...others, self.id].join(', ')}`
  );
}

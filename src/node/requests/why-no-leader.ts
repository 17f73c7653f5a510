import type { NodeId } from '../../raft/identity.ts';
import { isMember, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { BootstrapMember, JoinOutcome } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import { describeWaiting } from '../cluster/describe-waiting.ts';
import type { EnteringAnswer, OtherGroup } from '../cluster/entering.ts';
import type { BootstrapWaiting } from '../cluster/founding.ts';
import { quorumOf } from '../observing/quorum-status.ts';

/** What is known of the way into a cluster. */
export interface EnteringStatus {
  readonly waiting: BootstrapWaiting | null;
  /** What a leader said when this replica asked to be let in; null: nothing yet. */
  readonly answer: EnteringAnswer | null;
  /** Who speaks to it of a group that it does not serve; null: nobody. */
  readonly otherGroup: OtherGroup | null;
  /** The first of this replica's own list; null: it was given none. */
  readonly founder: BootstrapMember | null;
  /** For how long it has known the id of a cluster, and held nothing of it; 0 where that is not so. */
  readonly invitedForMs: number;
}

/** A cluster that is being founded lets its members in long before, on the slowest of machines as well. */
const FOUNDED_WITHIN_MS = 30_000;

/** What keeps a leader from being known, as far as this replica sees; `state` is null while the storage is reopened. */
export function whyNoLeader(state: RaftState | null, entering: EnteringStatus): string {
  if (state === null) return 'the storage is being reopened';
  const listed = members(currentConfiguration(state));
  if (listed.length === 0) return whyNotLetIn(state, entering);
  const { missing, reachable } = quorumOf(state);
  // As long as one may still be started, that is what to do.
  if (!reachable && missing.every(({ id }) => runsAsAnother(state, id))) return aloneInCluster(state);
  const silent = missing.map(({ id }) => {
    const addresses = listed.filter((member) => member.id === id).map(({ address }) => address);
    return `${id} at ${addresses.join(' or ')}`;
  });
  return silent.length === 0 ? 'none is elected yet' : `nothing is heard from ${silent.join(', ')}`;
}

/** A server of that id asks to be let in, and is not the one that the membership lists. */
function runsAsAnother(state: RaftState, id: NodeId): boolean {
  const configuration = currentConfiguration(state);
  return state.newcomers.some(
    ({ member, isSilent }) => member.id === id && !isSilent && !isMember(configuration, member),
  );
}

/** Its storage may be all that is left of a cluster, or was forgotten in its folder: only an operator can tell. */
function aloneInCluster(state: RaftState): string {
  const { clusterId, self } = state;
  const others = quorumOf(state).missing.map(({ id }) => id);
  return (
    `the storage of ${self.id} belongs to cluster ${clusterId}, and nothing of that is on ${others.join(', ')}. ` +
    `If it was left from another cluster, empty it, and restart ${self.id}. ` +
    'If the others lost their disks, keep it: `kontiki recover` makes a new cluster of it'
  );
}

function whyNotLetIn({ clusterId, self, group }: RaftState, entering: EnteringStatus): string {
  const { waiting, answer, otherGroup, founder, invitedForMs } = entering;
  if (otherGroup !== null) {
    const differs = `${otherGroup.by} serves group ${otherGroup.name}, and this replica ${group}: give all members the same \`group\``;
    // The group may be right, and the addresses those of somebody else's cluster.
    return waiting === null ? differs : `${differs}. If it is meant to differ: ${describeWaiting(waiting)}`;
  }
  const said = answer === null ? undefined : answers[answer.answer];
  if (answer !== null && said !== undefined) return `${answer.from} answered that it ${said}`;
  if (waiting !== null) return describeWaiting(waiting);
  if (clusterId !== null) {
    const advice =
      '. If there is no such cluster any more, empty the storage of this replica, and restart it';
    return (
      `cluster ${clusterId} invited this replica, and has not let it in yet` +
      (invitedForMs > FOUNDED_WITHIN_MS ? advice : '')
    );
  }
  const isToBeFounded = founder !== null && founder.id !== self.id;
  return `nobody has let this replica in yet${isToBeFounded ? `; a new cluster is founded by ${founder.id} at ${founder.address}` : ''}`;
}

/** The others are not the end of it: they are told by events, and stop this replica. */
const answers: Partial<Record<JoinOutcome, string>> = {
  listed: 'is about to send its log',
  replacing: 'is letting this replica in, in the place of the one that lost its disk',
  'waiting-for-operator': 'lets this replica in once an operator says so, by changeMembership',
  'waiting-for-change': 'lets this replica in after the change of the membership that is under way',
  'member-is-alive': 'refuses this replica, because it hears another one of the same id',
  'other-cluster': 'refuses this replica, because it belongs to another cluster',
};

import type {
  BootstrapWaiting,
  DifferingList,
  Obstacle,
  ObstacleReason,
} from '../../common/status/bootstrap.ts';
import type { ClusterId, NodeId } from '../../raft/identity.ts';
import type { BootstrapMember, JoinOutcome } from '../../raft/message.ts';
import type { PeerReports } from './peer-reports.ts';

/** The situation of a replica that no cluster has admitted, as far as that replica knows it. */
export interface Situation {
  readonly id: NodeId;
  readonly address: string | null;
  readonly clusterId: ClusterId | null;
  /** How long the replica has had a cluster id but no entry. */
  readonly invitedForMs: number;
  readonly isQuarantined: boolean;
  /** The report on a stored state that the replica has although its storage is empty. */
  readonly orphanReport?: string | undefined;
  /** The first member of the `bootstrap` list. Null without that option. */
  readonly bootstrapNode: BootstrapMember | null;
  readonly waiting: BootstrapWaiting | null;
  /** The peers to which the replica sends join requests. */
  readonly asked: readonly BootstrapMember[];
  readonly peers: PeerReports;
}

/** Explains why no cluster has admitted this replica, and what the operator can do about it. */
export function whyNotAdmitted(situation: Situation): string {
  const { peers, waiting } = situation;
  const others = obstaclesOf(peers, peers.inOtherGroups);
  if (others.length === 0) return whyNotInGroup(situation);
  const differs = `${others.map(({ message }) => message).join('; ')}: ${SAME_GROUP}`;
  // The group name may be correct, and the real mistake may be that the addresses point to another cluster.
  return waiting === null
    ? differs
    : `${differs}. If the groups are meant to differ: ${describeWaiting(waiting)}`;
}

/** Explains what blocks the bootstrap, and what the operator can do about it. */
export function describeWaiting(waiting: BootstrapWaiting): string {
  const { knownBy = [], obstacles = [], differing, unanswered, notEmpty, members } = waiting;
  const [known] = knownBy;
  if (known !== undefined) {
    const alsoKnown = obstacles.filter(({ reason }) => reason === 'known-to-cluster');
    return (
      `cluster not bootstrapped: this replica has no data, but is known to ${namesOf(knownBy)} of the existing cluster ${known.clusterId}. ` +
      'It asks to join that cluster, which needs a leader and must admit it; if it lacks their addresses, give them in `join`; ' +
      `${LAST_COPY_ADVICE}, ` +
      'stop those servers, move their directories aside, then restart this replica and ' +
      `${alsoKnown.length === 0 ? 'the other new members' : namesOf(alsoKnown)}`
    );
  }
  const unexplained = (ids: readonly NodeId[]): string =>
    ids.filter((id) => !obstacles.some((one) => one.id === id)).join(', ');
  const [silent, refusing] = [unexplained(unanswered), unexplained(notEmpty)];
  const reasons = [
    ...differing.map((list) => describeDifference(members, list)),
    ...withBootstrapAdvice(obstacles),
    ...(refusing === '' ? [] : [`${refusing} already belong to a cluster, or are configured to join one`]),
    ...(silent === '' ? [] : [`no response yet from ${silent}`]),
  ];
  return `cluster not bootstrapped yet: ${
    reasons.join('; ') ||
    'this replica is first waiting to see whether an existing cluster already lists it as a member'
  }`;
}

/** Whether the bootstrap needs an operator. A member that cannot be reached may just be starting. */
export function needsAttention({ differing, knownBy, obstacles = [] }: BootstrapWaiting): boolean {
  const isStarting = ({ reason }: Obstacle): boolean =>
    reason === 'unreachable' || reason === 'group-not-open';
  return differing.length > 0 || knownBy !== undefined || !obstacles.every(isStarting);
}

export function obstaclesOf(peers: PeerReports, ids: readonly NodeId[]): Obstacle[] {
  return ids.flatMap((id) => peers.obstacleOf(id) ?? []);
}

/**
 * Returns what keeps these members out of the bootstrap that `first` coordinates. A member that has no list, or
 * that waits for `first`, is willing to take part, so its notice is not an obstacle.
 */
export function obstaclesToBootstrap(peers: PeerReports, ids: readonly NodeId[], first: NodeId): Obstacle[] {
  const isWilling = ({ id, reason }: Obstacle): boolean =>
    reason === 'unconfigured' || (reason === 'awaiting-bootstrap' && peers.noticeOf(id)?.ids[0] === first);
  return obstaclesOf(peers, ids).filter((obstacle) => !isWilling(obstacle));
}

function whyNotInGroup(situation: Situation): string {
  const { clusterId, invitedForMs, isQuarantined, bootstrapNode, waiting, peers } = situation;
  const decision = peers.joinAnswer;
  const text = decision === null ? undefined : JOIN_ANSWER_TEXTS[decision.answer];
  const { orphanReport } = situation;
  const isOrphaned = orphanReport !== undefined && !isQuarantined && clusterId === null;
  if (isOrphaned && decision?.answer === 'other-cluster')
    return `${decision.from} belongs to another cluster, and ${orphanReport}`;
  if (decision !== null && text !== undefined) {
    const answered = `${decision.from} answered that it ${text}`;
    // This answer also comes from an unrelated cluster to which one member of the bootstrap list belongs.
    const blocked = decision.answer === 'waiting-for-operator' ? whyNotBootstrapped(situation) : null;
    return blocked === null
      ? answered
      : `${answered}. If this replica is not meant to join that cluster: ${blocked}`;
  }
  if (isQuarantined) {
    return (
      `this replica lost its durable state and has quarantined its files, so a leader must readmit it${describeAsked(situation)}. ` +
      QUARANTINE_ADVICE
    );
  }
  if (isOrphaned) return `${orphanReport}. It has asked to be readmitted${describeAsked(situation)}`;
  if (waiting !== null) return describeWaiting(waiting);
  if (clusterId !== null) {
    const advice = `${describeAsked(situation)}. If that cluster no longer exists, stop this replica, move its directory aside and restart it`;
    return `cluster ${clusterId} invited this replica, but has not admitted it yet${invitedForMs > BOOTSTRAP_WITHIN_MS ? advice : ''}`;
  }
  if (bootstrapNode !== null) return [NOT_ADMITTED, whyNotBootstrapped(situation) ?? []].flat().join('; ');
  return situation.asked.length > 0
    ? `${NOT_ADMITTED}${describeAsked(situation)}. ${JOIN_ADVICE}`
    : `${NOT_ADMITTED}; it was opened with neither \`bootstrap\` nor \`join\`, so it only waits for a cluster to contact it`;
}

/** Returns null if this replica takes no part in a bootstrap. */
function whyNotBootstrapped(situation: Situation): string | null {
  const { waiting, bootstrapNode } = situation;
  if (waiting !== null) return describeWaiting(waiting);
  if (bootstrapNode === null || bootstrapNode.id === situation.id) return null;
  const { id, address } = bootstrapNode;
  return [
    `a new cluster would be bootstrapped by ${id} at ${address}`,
    ...whyNoBootstrapBy(id, situation),
  ].join('; ');
}

/** Explains, on another member of the bootstrap list, why the first member has not bootstrapped. */
function whyNoBootstrapBy(first: NodeId, { id: self, peers }: Situation): string[] {
  const obstacle = peers.obstacleOf(first);
  if (obstacle === null) return [];
  if (obstacle.reason !== 'bootstrapping') return withBootstrapAdvice([obstacle]);
  const blockers = (peers.noticeOf(first)?.ids ?? []).filter((id) => id !== self);
  const seenHere = obstaclesToBootstrap(peers, blockers, first);
  return [`${obstacle.message} (see the status of ${first})`, ...withBootstrapAdvice(seenHere)];
}

/** Describes each peer that this replica asks to admit it. Returns a clause to append, which may be empty. */
function describeAsked({ asked, peers, address: own }: Situation): string {
  const described = [...new Map(asked.map(({ id, address }) => [id, address]))].map(([id, address]) => {
    const obstacle = peers.obstacleOf(id);
    if (obstacle?.reason === 'in-cluster') return `${obstacle.message}, but is not its leader`;
    if (obstacle !== null) return obstacle.message;
    return peers.wasHeard(id)
      ? `${id} has no data`
      : `no response from ${id} at ${address}, which must be able to reach this replica at ${own}`;
  });
  return described.length === 0 ? '' : `: ${described.join('; ')}`;
}

function describeDifference(own: readonly BootstrapMember[], { id, members }: DifferingList): string {
  const found = own.findIndex(
    (one, at) => one.id !== members[at]?.id || one.address !== members[at]?.address,
  );
  const position = found < 0 ? own.length : found;
  const entry = (list: readonly BootstrapMember[]): string => {
    const member = list[position];
    return member === undefined ? 'missing' : `${member.id} at ${member.address}`;
  };
  return (
    `${id} and this replica were given different bootstrap lists (entry ${position + 1} is ${entry(members)} there, ` +
    `and ${entry(own)} here): ${SAME_LIST}`
  );
}

/** Returns one clause for each piece of advice, which follows all the obstacles that it applies to. */
function withBootstrapAdvice(obstacles: readonly Obstacle[]): string[] {
  const causes = new Map<string, string[]>();
  for (const { id, reason, message } of obstacles) {
    const advice = bootstrapAdvice(id, reason);
    causes.set(advice, [...(causes.get(advice) ?? []), message]);
  }
  return [...causes].map(([advice, messages]) => `${messages.join('; ')}: ${advice}`);
}

function bootstrapAdvice(id: NodeId, reason: ObstacleReason): string {
  switch (reason) {
    case 'unreachable':
      return `start ${id}, or correct the id, address or certificate`;
    case 'other-group':
      return SAME_GROUP;
    case 'group-not-open':
      return 'open the group there, or correct its name';
    case 'quarantined':
      return `such a replica takes no part in a bootstrap. ${QUARANTINE_ADVICE}`;
    case 'orphaned-state':
      return (
        'that may be the only copy, so such a replica takes no part in a bootstrap. Check its storage directory, or use ' +
        "`kontiki recover` or `kontiki restore`. To start without the old data instead, move the state machine's files away and restart it"
      );
    case 'known-to-cluster':
      return `${LAST_COPY_ADVICE}, stop those servers, then restart ${id}`;
    case 'in-cluster':
      return `${LAST_COPY_ADVICE}, stop that one, move the directory of ${id} aside and restart it`;
    case 'joining':
    case 'unconfigured':
      return `restart ${id} with this replica's \`bootstrap\` list`;
    case 'bootstrapping':
    case 'awaiting-bootstrap':
      return SAME_LIST;
  }
}

const NOT_ADMITTED = 'no cluster has admitted this replica yet';
const SAME_GROUP = 'give all members the same `group`';
const SAME_LIST = 'give all members the same `bootstrap` list, in the same order';
const JOIN_ADVICE =
  'Only a leader can admit it, so `join.seeds` must name a member of a cluster that has one';
/** A replica without data cannot tell a forgotten cluster from the survivors of its own. */
const LAST_COPY_ADVICE =
  'that cluster may be down to the last copy of its data, so delete nothing, and run `kontiki status` to see whether it ' +
  'needs `kontiki recover`. Only if that cluster is unwanted';
const QUARANTINE_ADVICE =
  'Start the members that still have their data. If they are not a majority, use `kontiki recover` or `kontiki restore`. ' +
  'To start without the old data instead, stop all members and move their directories aside';

/**
 * How long a replica may wait to be admitted before its error messages suggest that the cluster which invited
 * it no longer exists. A cluster that is bootstrapping admits its members well within this time, even on very
 * slow machines.
 */
const BOOTSTRAP_WITHIN_MS = 30_000;

/**
 * Explanations for the answers to a join request that leave the replica waiting. The answers that stop the
 * replica are reported through events instead.
 */
const JOIN_ANSWER_TEXTS: Partial<Record<JoinOutcome, string>> = {
  listed: 'already lists this replica as a member and will replicate its log to it',
  replacing: 'is admitting this replica as the replacement for the member that lost its disk',
  'waiting-for-operator': 'will admit this replica once an operator calls changeMembership',
  'waiting-for-change': 'will admit this replica after the current membership change',
  'member-is-alive':
    'refuses this replica, because another replica with the same id is still running: stop that one, or give this one another id and another directory',
  'other-cluster':
    'refuses this replica, because it belongs to another cluster: correct the addresses, or move its directory aside and restart it. Keep that directory, which may hold the last copy of its cluster',
};

const namesOf = (nodes: readonly { readonly id: string }[]): string => nodes.map(({ id }) => id).join(', ');

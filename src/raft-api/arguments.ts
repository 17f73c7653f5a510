import type { ClusterId, Incarnation, NodeId } from '../raft/identity.ts';
import type { SnapshotMeta } from '../raft/log/snapshot.ts';
import { emptyConfiguration, type Member } from '../raft/membership/configuration.ts';
import type { AddedMember, MembershipChange } from '../raft/membership/membership-change.ts';
import { planMembership } from '../raft/membership/membership-plan.ts';
import type { Envelope } from '../raft/message.ts';
import {
  aFunction,
  andThen,
  anInteger,
  type Check,
  expecting,
  isOptions,
  isText,
  nested,
  type OptionTable,
  required,
  unknownOptions,
} from '../raft/option-validation.ts';
import { defaultRaftOptions, type RaftOptions, validateRaftOptions } from '../raft/options.ts';
import {
  type CoreEntry,
  type CoreHardState,
  type CoreStoredState,
  isBytes,
  isWhole,
  KEEP_BYTES,
} from './stored-state.ts';

/** Lease reads and readmission depend on inputs that only a `RaftNode` provides. `peerLost` alone starts a fast failover. */
const NODE_OPTIONS = ['clockDriftMaxRatio', 'fastFailover', 'replacement'] as const;

export interface RaftCoreOptions {
  /** 16 lower-case hex digits, chosen at random once for the whole cluster. */
  readonly clusterId: ClusterId;
  /** 1 to 64 characters of `A-Z a-z 0-9 . _ -`. */
  readonly id: NodeId;
  /**
   * 16 lower-case hex digits, chosen at random when the storage is created, and kept in it. A replica that has lost
   * its data has forgotten its votes, so it must return with a new incarnation.
   */
  readonly incarnation: Incarnation;
  /** The time in milliseconds on a monotonic clock, such as `performance.now()`. */
  readonly now: number;
  /** Returns a number from 0 to less than 1, as `Math.random` does. It chooses the election timeouts. */
  readonly random: () => number;
  /**
   * The first voters of the cluster, in the same order on every replica. The first of them creates the cluster if its
   * log is empty. Otherwise the option has no effect, and an empty replica waits for a leader.
   */
  readonly bootstrap?: readonly Member[] | undefined;
  /** The state that the replica stored before a restart. */
  readonly stored?: CoreStoredState | undefined;
  /** Timeouts and limits, with the defaults in docs/reference/options.md. */
  readonly raft?: Partial<Omit<RaftOptions, (typeof NODE_OPTIONS)[number]>> | undefined;
}

/** A change of the membership, which is made completely or not at all. */
export type CoreMembershipChange = Pick<
  MembershipChange,
  'add' | 'promote' | 'demote' | 'remove' | 'replace' | 'update'
>;

const matching = (expected: string, pattern: RegExp): Check =>
  expecting(expected, (value) => typeof value === 'string' && pattern.test(value));
const listOf = (check: Check): Check =>
  andThen(expecting('a list', Array.isArray), (name, list) =>
    Array.from(list as unknown[], (value, at) => check(`${name}[${at}]`, value, list)).flat(),
  );

export const anId = matching('1 to 64 characters of A-Z a-z 0-9 . _ -', /^[\w.-]{1,64}$/);
const aHexId = matching('16 lower-case hex digits', /^[0-9a-f]{16}$/);
const anAddress = expecting('a string that is not empty', isText);
const anObject = expecting('an object', isOptions);
const metadata = expecting(
  'an object of strings',
  (value) => isOptions(value) && Object.values(value).every((one) => typeof one === 'string'),
);
const identity = { id: required(anId), incarnation: required(aHexId) };
const member: OptionTable<Member> = { ...identity, address: required(anAddress), metadata };
const aMember = nested('a member', member);
const position = {
  index: required(anInteger(1)),
  term: required(anInteger(1)),
  configuration: required(
    expecting('a configuration', (value) => isOptions(value) && Array.isArray(value.voters)),
  ),
};

export const aTime = expecting(
  'milliseconds from 0',
  (value) => Number.isFinite(value) && Number(value) >= 0,
);

export const someCommands = andThen(listOf(expecting('a Uint8Array', isBytes)), (name, list) =>
  (list as unknown[]).length > 0 ? [] : [`${name}: the list is empty`],
);

export const aSnapshot = nested<SnapshotMeta>('the description of a snapshot', {
  ...position,
  size: required(anInteger(0)),
  digest: required(matching('a SHA-256 in lower-case hex', /^[0-9a-f]{64}$/)),
});

export const aChange = nested<CoreMembershipChange>('a membership change', {
  add: listOf(
    nested<AddedMember>('a member', { ...member, role: matching('voter or learner', /^(voter|learner)$/) }),
  ),
  promote: listOf(anId),
  demote: listOf(anId),
  remove: listOf(anId),
  replace: listOf(nested('{ id, by }', { id: required(anId), by: required(aMember) })),
  update: listOf(
    nested('an update', { id: required(anId), incarnation: aHexId, address: anAddress, metadata }),
  ),
});

/** Catches a transport that changes the form of messages. The core itself checks their terms and indexes. */
export const anEnvelope = andThen(
  expecting(
    'the envelope of a send effect',
    (value) => isOptions(value) && [value.from, value.to, value.message].every(isOptions),
  ),
  (name, value) =>
    hasItsBytes(value as Envelope) ? [] : [`${name}: it is not as it was sent. ${KEEP_BYTES}`],
);

function hasItsBytes({ message }: Envelope): boolean {
  if (message.kind === 'InstallSnapshot') return isBytes(message.data);
  if (message.kind !== 'AppendEntries') return true;
  return Array.isArray(message.entries) && (message.entries as CoreEntry[]).every(isWhole);
}

/** A member that is listed twice would count twice in every quorum. */
const firstVoters = andThen(listOf(aMember), (name, add) => {
  const plan = planMembership(emptyConfiguration, { add: add as Member[] });
  return plan.accepted ? [] : [`${name}: ${plan.why}`];
});

const aVote = nested('a member or null', identity);

export function raftOptionsOf(given: object = {}): RaftOptions {
  const defined = Object.entries(given).filter(([, value]) => value !== undefined);
  return { ...defaultRaftOptions, ...Object.fromEntries(defined), fastFailover: true };
}

const raftNames = Object.keys(defaultRaftOptions).filter((name) => !NODE_OPTIONS.some((one) => one === name));

export const coreOptions: OptionTable<RaftCoreOptions> = {
  clusterId: required(aHexId),
  ...identity,
  now: required(aTime),
  random: required(aFunction),
  bootstrap: firstVoters,
  stored: nested<CoreStoredState>('an object', {
    hardState: nested<CoreHardState>('the hardState of a write', {
      clusterId: required(aHexId),
      ...identity,
      boot: required(anInteger(1)),
      term: required(anInteger(0)),
      votedFor: required((name, value) => (value === null ? [] : aVote(name, value, null))),
    }),
    floor: nested('the floor of a write', position),
    entries: expecting('a list or another iterable', (value) => Symbol.iterator in Object(value)),
    snapshot: aSnapshot,
    appliedIndex: anInteger(0),
  }),
  raft: andThen(anObject, (name, value) => [
    ...unknownOptions(value as object, raftNames, `${name}.`),
    ...validateRaftOptions(raftOptionsOf(value as object)).map((problem) => `${name}.${problem}`),
  ]),
};

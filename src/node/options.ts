import type { Logger } from 'pino';
import type { CommandCodec } from '../common/codec/command-codec.ts';
import { InvalidOptions } from '../common/errors.ts';
import {
  aCodec,
  anId,
  aPositiveInteger,
  assertOptions,
  validateMembers,
  validateMethods,
  withMethods,
} from '../common/option-checks.ts';
import { aLogger } from '../common/plain-logger.ts';
import { type ReadConsistency, validateReadConsistency } from '../common/requests/read-options.ts';
import type { Clock } from '../platform/clock.ts';
import type { Random } from '../platform/random.ts';
import type { GroupId, NodeId } from '../raft/identity.ts';
import type { BootstrapMember } from '../raft/message.ts';
import {
  aBoolean,
  aFunction,
  andThen,
  expecting,
  formatValue,
  isIntegerIn,
  isOptions,
  isText,
  type OptionTable,
  required,
  unknownOptions,
} from '../raft/option-validation.ts';
import { defaultRaftOptions, type RaftOptions, validateRaftOptions } from '../raft/options.ts';
import type { Storage } from '../storage/contract.ts';
import type { Transport } from '../transport/contract.ts';
import { COMMAND_BYTES_MAX, MESSAGE_OVERHEAD_BYTES } from '../transport/wire/message-sizes.ts';
import { type ServeAdmin, validateServeAdmin } from './admin/admin-option.ts';
import type { Observer } from './base/observation.ts';
import type { StateMachine } from './base/state-machine.ts';
import { definitionMark } from './runtime/plugin.ts';
import { type SessionSettings, sessionOptions } from './sessions/session-limits.ts';
import type { SnapshotPolicy } from './snapshots/snapshot-policy.ts';
import { validateVersioning } from './versions/support.ts';

/** The options of `RaftNode.open`. */
export interface RaftNodeOptions<Command, Result, Query, Answer> extends SessionSettings {
  /** The id of this server, unique within the cluster: 1 to 64 characters from `A-Z a-z 0-9 . _ -`. */
  readonly id: NodeId;
  /** The storage for the log and snapshots, such as `fileStorage({ directory })`. The node opens and closes it. */
  readonly storage: Storage;
  /** The transport to the other replicas, such as `tcpTransport({ listen })`. The node opens and closes it. */
  readonly transport: Transport;
  /** The state machine to replicate. Pass a fresh instance: the node rebuilds its state from the storage. */
  readonly stateMachine: StateMachine<Command, Result, Query, Answer>;
  /**
   * The initial members of a new cluster, including this replica. Pass the same list, in the same order, to
   * every member. Only `id` and `address` are read from each member; every replica supplies its own
   * `metadata`.
   *
   * The members bootstrap a cluster only while their storage is empty and no existing cluster lists them. A
   * replica whose disk was wiped asks to rejoin instead. After bootstrap, the list is used only to find the
   * other members.
   *
   * If a replica bootstrapped a cluster alone, switch it to `join` once others have joined; see
   * docs/internals/identity.md.
   */
  readonly bootstrap?: { readonly members: readonly BootstrapMember[] } | undefined;
  /**
   * Joins an existing cluster; mutually exclusive with `bootstrap`. `seeds` lists at least one other member
   * to send the join request to. A replica with this option never bootstraps a cluster. Call
   * `changeMembership` on the leader to admit it as a voter or learner.
   */
  readonly join?: { readonly seeds: readonly BootstrapMember[] } | undefined;
  /**
   * The address at which other replicas reach this one. Default: the transport's listen address or, if the
   * transport listens on all interfaces, this replica's address in its own member list.
   */
  readonly address?: string | undefined;
  /**
   * Application-defined strings that describe this replica, such as `{ http: 'http://10.0.0.1:8080' }`. They
   * are stored in the cluster configuration and reported wherever a leader is named
   * (`NotLeader.leader.metadata`). Once the replica is a member, change them with `changeMembership({ update
   * })`.
   */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /**
   * Decides when to take snapshots and how many log entries to retain behind them. Default:
   * `snapshotPolicy()`, or `scalingSnapshotPolicy()` for a persistent state machine.
   */
  readonly snapshots?: SnapshotPolicy | undefined;
  /**
   * Encodes commands for the log. Default: `msgpackCodec`, which refuses values that would visibly lose
   * data, and decodes class instances to plain data.
   */
  readonly codec?: CommandCodec<Command> | undefined;
  /**
   * Encodes the results of `apply`, which are cached to answer retries within a session. Must be the same on
   * every replica, and must encode equal results to equal bytes. Default: `msgpackCodec`.
   */
  readonly resultCodec?: CommandCodec<Result> | undefined;
  /**
   * Allows processes outside the cluster to propose and read through this replica's transport (see
   * `kontiki/client`). Unless the transport has `secret` or `tls`, any process that can connect to it has this access.
   * Default: false.
   */
  readonly serveClients?: boolean | undefined;
  /**
   * Serves the admin API on this replica's transport (see docs/reference/admin.md). A caller needs the secret, a certificate with the
   * admin right or, with `{ insecure: true }`, a connection without TLS. Default: false.
   */
  readonly serveAdmin?: ServeAdmin | undefined;
  /**
   * Decodes the queries of `kontiki/client` clients, which must use the same codec. Default: `msgpackCodec`.
   */
  readonly queryCodec?: CommandCodec<Query> | undefined;
  /**
   * Encodes the results of `query` for `kontiki/client` clients, which must use the same codec. Default:
   * `msgpackCodec`.
   */
  readonly answerCodec?: CommandCodec<Answer> | undefined;
  /**
   * The name of the Raft group, which identifies its log within the storage and the transport. Default:
   * `'default'`.
   */
  readonly group?: GroupId | undefined;
  /** Timeouts and limits of the Raft core. Defaults: `defaultRaftOptions`. */
  readonly raft?: { readonly [Name in keyof RaftOptions]?: RaftOptions[Name] | undefined } | undefined;
  /**
   * The timeout of `propose`, `read` and other calls that do not set `timeoutMs`, in milliseconds. Default:
   * 10,000.
   */
  readonly requestTimeoutMs?: number | undefined;
  /**
   * The maximum number of pending proposals and, separately, of pending reads. Further calls fail with
   * `Overloaded`. Default: 65,536.
   */
  readonly pendingRequestsMax?: number | undefined;
  /** The maximum number of subscriptions, of this process and of clients together. Default: 65,536. */
  readonly subscriptionsMax?: number | undefined;
  /**
   * The maximum size of an encoded command, in bytes. Larger commands fail with `ProposalDropped`. Default:
   * 16 MiB.
   */
  readonly commandBytesMax?: number | undefined;
  /**
   * The maximum weight of a command, query, row, value, list or answer, which is a generous estimate of its decoded size in bytes. Set it
   * alike on all members. Default: a quarter of the smallest member's heap.
   */
  readonly requestWeightMax?: number | undefined;
  /**
   * If true, `propose` and all session calls work on any replica: a follower forwards the command to the
   * leader, and waits for a leader if none is known. If false, a follower rejects with `NotLeader`. The
   * `forward` option of a call overrides this setting. Default: false.
   */
  readonly forwardProposals?: boolean | undefined;
  /**
   * When a new version of the state machine becomes active: `'explicit'` waits for `activateVersion`, and
   * `'automatic'` switches once every member supports it. Afterwards, no replica can be rolled back. Default: `'explicit'`.
   */
  readonly versionActivation?: 'explicit' | 'automatic' | undefined;
  /** The consistency level of reads that do not set `consistency`. Default: `'linearizable'`. */
  readonly readConsistency?: ReadConsistency | undefined;
  /**
   * If a storage write takes longer than this many milliseconds, a leader transfers leadership to a voter
   * with a responsive disk. Default: 2 * `raft.electionTimeoutMaxMs`.
   */
  readonly storageStallMs?: number | undefined;
  /**
   * If applying a command takes longer than this many milliseconds, a leader transfers leadership to another
   * voter. Default: 10 * `raft.electionTimeoutMaxMs`.
   */
  readonly applyStallMs?: number | undefined;
  /**
   * If true, this replica gives up leadership and stops serving when its state differs from a majority's (see
   * docs/reference/consistency.md). Default: true.
   */
  readonly isolateDiverged?: boolean | undefined;
  /** A pino logger. The node logs its events to a child of this logger. Default: no logging. */
  readonly logger?: Logger | undefined;
  /** Replaces the clock and the source of randomness, for example in a simulation. Default: the system's. */
  readonly platform?: { readonly clock: Clock; readonly random: Random } | undefined;
  /**
   * Receives every message, write and state change of this replica. Intended for simulations and test
   * harnesses.
   */
  readonly observer?: Observer | undefined;
}

export type { BootstrapMember } from '../raft/message.ts';

export { COMMAND_BYTES_MAX };

type AnyOptions = RaftNodeOptions<unknown, unknown, unknown, unknown>;

type ServerOptions = Pick<AnyOptions, 'id' | 'storage' | 'transport' | 'serveAdmin' | 'logger' | 'platform'>;

const aPlatform = andThen(expecting('{ clock, random }', isOptions), (name, value) => {
  const { clock, random } = value as Record<string, unknown>;
  return [
    ...validateMethods(`${name}.clock`, clock, ['now', 'wall', 'setTimer', 'clearTimer', 'endOfTurn']),
    ...validateMethods(`${name}.random`, random, ['integer', 'bytes']),
  ];
});

/** The options that a `RaftHost` supplies to all of its groups. */
export const serverOptions: OptionTable<ServerOptions> = {
  id: required(anId),
  storage: required(withMethods('open')),
  transport: required(withMethods('open', 'send', 'setPeers', 'setIdentity', 'stats', 'close')),
  serveAdmin: (_name, _value, options) => validateServeAdmin(options),
  logger: aLogger('child'),
  platform: aPlatform,
};

const BOOTSTRAP_AND_JOIN =
  'bootstrap, join: set only one: bootstrap creates a new cluster, join enters an existing one';

const nodeOptions: OptionTable<AnyOptions> = {
  ...serverOptions,
  group: anId,
  stateMachine: required(validateStateMachine),
  versionActivation: expecting(
    "'explicit' or 'automatic'",
    (mode) => mode === 'explicit' || mode === 'automatic',
  ),
  codec: aCodec,
  resultCodec: aCodec,
  queryCodec: aCodec,
  answerCodec: aCodec,
  serveClients: andThen(aBoolean, validateServeClients),
  snapshots: validateSnapshotPolicy,
  bootstrap: validateBootstrap,
  join: (name, join, options) => [
    ...validateJoin(name, join, options),
    ...(options.bootstrap === undefined ? [] : [BOOTSTRAP_AND_JOIN]),
  ],
  metadata: validateMetadata,
  ...sessionOptions,
  address: expecting('the address at which this replica can be reached', isText),
  observer: aFunction,
  forwardProposals: aBoolean,
  isolateDiverged: aBoolean,
  requestTimeoutMs: aPositiveInteger,
  pendingRequestsMax: aPositiveInteger,
  subscriptionsMax: aPositiveInteger,
  commandBytesMax: aPositiveInteger,
  requestWeightMax: aPositiveInteger,
  storageStallMs: aPositiveInteger,
  applyStallMs: aPositiveInteger,
  raft: andThen(expecting('an object', isOptions), validateRaft),
  readConsistency: (_name, level, { raft }) =>
    validateReadConsistency(level ?? 'linearizable', withDefaults(raft)),
};

/**
 * Validates all node options, and returns the Raft core's options with defaults filled in.
 *
 * @throws InvalidOptions listing every validation problem.
 */
export function resolveRaftOptions(options: AnyOptions): RaftOptions {
  assertOptions(options, nodeOptions);
  const raft = withDefaults(options.raft);
  // Comparing the sizes is meaningful only once each option is valid on its own.
  const problems = validateMessageSizes(options, raft);
  if (problems.length > 0) throw new InvalidOptions(problems);
  return raft;
}

function withDefaults(raft: unknown): RaftOptions {
  // An option set to undefined counts as omitted, as it does everywhere else.
  const specified = Object.entries(raft ?? {}).filter(([, value]) => value !== undefined);
  return { ...defaultRaftOptions, ...Object.fromEntries(specified) };
}

function validateRaft(name: string, given: unknown): string[] {
  const raft = withDefaults(given);
  return [
    ...unknownOptions(raft, Object.keys(defaultRaftOptions), `${name}.`),
    ...validateRaftOptions(raft).map((problem) => `${name}: ${problem}`),
  ];
}

/**
 * Checks that commands, batches and snapshot chunks fit into one transport message. A command that is too
 * large to send would never be replicated, and would block every later entry in the leader's log.
 */
function validateMessageSizes(
  { transport, commandBytesMax = COMMAND_BYTES_MAX }: AnyOptions,
  { messageBytesMax, snapshotChunkBytes }: RaftOptions,
): string[] {
  const transportBytesMax = transport.messageBytesMax;
  if (transportBytesMax === undefined) return [];
  const payloadBytesMax = transportBytesMax - MESSAGE_OVERHEAD_BYTES;
  return Object.entries({
    commandBytesMax,
    'raft.messageBytesMax': messageBytesMax,
    'raft.snapshotChunkBytes': snapshotChunkBytes,
  })
    .filter(([, bytes]) => bytes > payloadBytesMax)
    .map(
      ([name, bytes]) =>
        `${name}: ${bytes} exceeds the transport's message size limit (${transportBytesMax}, minus ` +
        `${MESSAGE_OVERHEAD_BYTES} for headers); lower it, or raise the transport's limit`,
    );
}

function validateServeClients(name: string, isOn: unknown, { transport }: AnyOptions): string[] {
  if (!isOn || typeof transport?.serveClients === 'function') return [];
  return [`${name}: this transport does not accept clients; use tcpTransport`];
}

function validateSnapshotPolicy(name: string, policy: unknown): string[] {
  const problems = validateMethods(name, policy, ['due']);
  const keepEntries: unknown = Object(policy).keepEntries ?? 0;
  if (!isIntegerIn(keepEntries, 0))
    problems.push(`${name}.keepEntries: ${formatValue(keepEntries)} is not a non-negative integer`);
  return problems;
}

function validateBootstrap(name: string, bootstrap: unknown, { id }: AnyOptions): string[] {
  if (!isOptions(bootstrap)) return [`${name}: expected { members }, found ${formatValue(bootstrap)}`];
  if (!Array.isArray(bootstrap.members) || bootstrap.members.length === 0) {
    return ['bootstrap.members: expected a list of at least one { id, address }'];
  }
  const { problems, ids } = validateMembers('bootstrap.members', bootstrap.members);
  if (!ids.has(id)) problems.push(`bootstrap.members: does not list this replica, ${formatValue(id)}`);
  return problems;
}

function validateJoin(name: string, join: unknown, { id }: AnyOptions): string[] {
  if (!isOptions(join)) return [`${name}: expected { seeds }, found ${formatValue(join)}`];
  if (!Array.isArray(join.seeds)) return ['join.seeds: expected a list of { id, address }'];
  const { problems, ids } = validateMembers('join.seeds', join.seeds);
  if (problems.length === 0 && [...ids].every((seed) => seed === id)) {
    problems.push('join.seeds: expected at least one member besides this replica');
  }
  return problems;
}

function validateMetadata(name: string, metadata: unknown): string[] {
  const isValid = isOptions(metadata) && Object.values(metadata).every((value) => typeof value === 'string');
  return isValid ? [] : [`${name}: expected an object of strings`];
}

/**
 * Also checks that `snapshot` and `restore` are functions if present. Otherwise the problem would surface only
 * when the log has grown long, or when a replica needs a snapshot.
 */
function validateStateMachine(name: string, stateMachine: unknown): string[] {
  if (definitionMark in Object(stateMachine))
    return [`${name}: expected a state machine; pass \`definition.create()\``];
  const methods: Record<string, unknown> = Object(stateMachine);
  return [
    ...validateMethods(name, stateMachine, ['apply', 'query']),
    ...['snapshot', 'restore']
      .filter((method) => methods[method] !== undefined)
      .flatMap((method) => aFunction(`${name}.${method}`, methods[method], methods)),
    ...(methods.snapshot !== undefined && methods.restore === undefined
      ? [
          `${name}: has snapshot(), but no restore(), so it could not restart after its first snapshot. Add restore(chunks)`,
        ]
      : []),
    ...validateVersioning({ stateMachine }),
  ];
}

import type { Logger } from 'pino';
import type { Clock } from '../doors/clock.ts';
import type { Random } from '../doors/random.ts';
import type { GroupId, NodeId } from '../raft/identity.ts';
import type { Metadata } from '../raft/membership/configuration.ts';
import type { BootstrapMember } from '../raft/message.ts';
import { isOptions, shown, unknownOptions } from '../raft/option-mistakes.ts';
import { defaultRaftOptions, type RaftOptions, raftOptionMistakes } from '../raft/options.ts';
import type { Storage } from '../storage/contract.ts';
import type { Transport } from '../transport/contract.ts';
import { InvalidOptions } from './errors.ts';
import type { Observer } from './observing/observation.ts';
import { codecMistakes, isId, lacking, memberMistakes, notPositive } from './option-checks.ts';
import { type ReadConsistency, readMistakes } from './requests/read-options.ts';
import { type SessionSettings, sessionMistakes } from './sessions/session-limits.ts';
import type { SnapshotPolicy } from './snapshots/snapshot-policy.ts';
import type { CommandCodec, StateMachine } from './state-machine.ts';

/** What `RaftNode.open` takes. */
export interface RaftNodeOptions<Command, Result, Query, Answer> extends SessionSettings {
  /** This server's name: 1 to 64 characters of `A-Z a-z 0-9 . _ -`. */
  readonly id: NodeId;
  readonly storage: Storage;
  readonly transport: Transport;
  readonly stateMachine: StateMachine<Command, Result, Query, Answer>;
  /**
   * The first members of a new cluster, the same list in the same order on every one of them, this one
   * included. While the storage is empty they found it, unless a cluster knows them already: a replica whose disk
   * was emptied asks to be let in again. Ever after the list only says where they may be found. Whoever founded a
   * cluster alone is given `join` instead once others have joined; see docs/identity.md. Of each member only `id` and
   * `address` are read: every replica gives its own `metadata`.
   */
  readonly bootstrap?: { readonly members: readonly BootstrapMember[] } | undefined;
  /**
   * Instead of `bootstrap`: members of a cluster that is there already, one at least, to ask to be let in. Such
   * a replica never founds one. Who is let in as what is said by `changeMembership` on the leader.
   */
  readonly join?: { readonly seeds: readonly BootstrapMember[] } | undefined;
  /**
   * Where others reach this replica. Default: where its transport listens; if that is on every interface, the address that
   * its own list has for it.
   */
  readonly address?: string | undefined;
  /**
   * The application's own words about this replica, such as `{ http: 'http://10.0.0.1:8080' }`. They are kept with the membership, and
   * told wherever a leader is named (`NotLeader.leader.metadata`). Once there they are changed by `changeMembership({ update })`.
   */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /** When snapshots are taken, and what is kept behind them. Default: `snapshotPolicy()`. */
  readonly snapshots?: SnapshotPolicy | undefined;
  /** How commands become bytes. Default: `msgpackCodec`, which refuses what it could not give back. */
  readonly codec?: CommandCodec<Command> | undefined;
  /**
   * How what `apply` returns is kept for the retries of a session. The same on every replica, and equal results
   * must give equal bytes. Default: `msgpackCodec`.
   */
  readonly resultCodec?: CommandCodec<Result> | undefined;
  /**
   * Lets processes that are no members propose and read over this replica's transport (`kontiki/client`). Whoever reaches a
   * transport without `tls` can. Default: false.
   */
  readonly serveClients?: boolean | undefined;
  /** How queries of such clients become bytes; the client has the same. Default: `msgpackCodec`. */
  readonly queryCodec?: CommandCodec<Query> | undefined;
  /** The same for what `query` returns. */
  readonly answerCodec?: CommandCodec<Answer> | undefined;
  /** Names the log within the storage and the endpoint. Default `default`. */
  readonly group?: GroupId | undefined;
  /** Times and bounds of the consensus core. Defaults: `defaultRaftOptions`. */
  readonly raft?: { readonly [Name in keyof RaftOptions]?: RaftOptions[Name] | undefined } | undefined;
  /** How long `propose` and `read` wait unless told otherwise; milliseconds. Default 10,000. */
  readonly requestTimeoutMs?: number | undefined;
  /** Proposals under way in this process, and as many reads; beyond it they are refused. Default 65,536. */
  readonly pendingRequestsMax?: number | undefined;
  /** Bytes of one encoded command; a larger one is not proposed. Default 16 MiB. */
  readonly commandBytesMax?: number | undefined;
  /**
   * true: `propose`, and all of a session, work on any replica: one that does not lead hands the command to the leader, and
   * waits for one while none is known. A call may say otherwise (`forward`). Default false: it throws `NotLeader`.
   */
  readonly forwardProposals?: boolean | undefined;
  /** What `read` promises unless told otherwise. Default `linearizable`. */
  readonly readConsistency?: ReadConsistency | undefined;
  /**
   * A write that takes longer than this makes a leader hand over, to somebody whose disk answers; milliseconds.
   * Default: two longest election timeouts.
   */
  readonly storageStallMs?: number | undefined;
  /** The same for one command being applied. Default: ten longest election timeouts. */
  readonly applyStallMs?: number | undefined;
  /** A pino logger; a child of it is used. Default: silent. */
  readonly logger?: Logger | undefined;
  /** The doors of time and randomness. Default: the machine's. */
  readonly doors?: { readonly clock: Clock; readonly random: Random } | undefined;
  /** Sees everything this replica does. For labs. */
  readonly observer?: Observer | undefined;
}

export type { BootstrapMember } from '../raft/message.ts';

/** Bytes of one command, unless the options say otherwise. */
export const COMMAND_BYTES_MAX = 16 * 1024 * 1024;

type OptionsOfAny = Pick<RaftNodeOptions<never, unknown, never, unknown>, 'transport' | 'commandBytesMax'>;

/** Every option there is; one that is missing here does not compile. */
const KNOWN: Readonly<Record<keyof RaftNodeOptions<unknown, unknown, unknown, unknown>, true>> = {
  id: true,
  storage: true,
  transport: true,
  stateMachine: true,
  bootstrap: true,
  join: true,
  address: true,
  metadata: true,
  snapshots: true,
  codec: true,
  group: true,
  raft: true,
  requestTimeoutMs: true,
  pendingRequestsMax: true,
  commandBytesMax: true,
  logger: true,
  doors: true,
  observer: true,
  forwardProposals: true,
  readConsistency: true,
  storageStallMs: true,
  applyStallMs: true,
  resultCodec: true,
  serveClients: true,
  queryCodec: true,
  answerCodec: true,
  sessionTimeoutMs: true,
  sessionsMax: true,
  sessionWindow: true,
  sessionResultBytesMax: true,
  sessionTimeStepMaxMs: true,
};

/** Checks all of the options. @throws InvalidOptions with every mistake. */
export function resolveRaftOptions<Command, Result, Query, Answer>(
  options: RaftNodeOptions<Command, Result, Query, Answer>,
): RaftOptions {
  if (!isOptions(options)) {
    throw new InvalidOptions([`expected an object of options, found ${shown(options)}`]);
  }
  const mistakes = unknownOptions(options, Object.keys(KNOWN));
  if (!isId(options.id)) {
    mistakes.push(`id: ${shown(options.id)} is no id; expected 1 to 64 characters of A-Z a-z 0-9 . _ -`);
  }
  if (options.group !== undefined && !isId(options.group)) {
    mistakes.push(
      `group: ${shown(options.group)} is no id; expected 1 to 64 characters of A-Z a-z 0-9 . _ -`,
    );
  }
  mistakes.push(
    ...lacking('storage', options.storage, ['open']),
    ...lacking('transport', options.transport, ['open', 'send', 'setPeers', 'setIdentity', 'stats', 'close']),
    ...lacking('stateMachine', options.stateMachine, ['apply', 'query']),
    ...snapshotMistakes(options.stateMachine),
    ...codecMistakes(options),
    ...serveMistakes(options),
    ...(options.snapshots === undefined ? [] : lacking('snapshots', options.snapshots, ['due'])),
    ...(options.logger === undefined ? [] : lacking('logger', options.logger, ['child'])),
    ...doorMistakes(options.doors),
    ...bootstrapMistakes(options.id, options.bootstrap),
    ...joinMistakes(options.id, options.join),
    ...metadataMistakes(options.metadata),
    ...sessionMistakes(options),
  );
  if (options.bootstrap !== undefined && options.join !== undefined) {
    mistakes.push('bootstrap, join: give one of them: a cluster is founded, or it is there already');
  }
  if (options.address !== undefined && (typeof options.address !== 'string' || options.address === '')) {
    mistakes.push(`address: expected where this replica can be reached, found ${shown(options.address)}`);
  }
  if (options.observer !== undefined && typeof options.observer !== 'function') {
    mistakes.push(`observer: expected a function, found ${shown(options.observer)}`);
  }
  if (options.forwardProposals !== undefined && typeof options.forwardProposals !== 'boolean') {
    mistakes.push(`forwardProposals: expected true or false, found ${shown(options.forwardProposals)}`);
  }
  const keepEntries = options.snapshots?.keepEntries ?? 0;
  if (!Number.isSafeInteger(keepEntries) || keepEntries < 0) {
    mistakes.push(`snapshots.keepEntries: ${shown(keepEntries)} is no whole number from 0`);
  }
  for (const name of [
    'requestTimeoutMs',
    'pendingRequestsMax',
    'commandBytesMax',
    'storageStallMs',
    'applyStallMs',
  ] as const) {
    if (options[name] !== undefined) mistakes.push(...notPositive(name, options[name]));
  }
  const { raft, mistakes: raftMistakes } = raftOptionsOf(options.raft);
  mistakes.push(...raftMistakes, ...readMistakes(options.readConsistency ?? 'linearizable', raft));
  // What ties options together says nothing while some of them make no sense by themselves.
  if (mistakes.length === 0) mistakes.push(...tooLargeForTransport(options, raft));
  if (mistakes.length > 0) throw new InvalidOptions(mistakes);
  return raft;
}

function raftOptionsOf(given: unknown): { readonly raft: RaftOptions; readonly mistakes: readonly string[] } {
  if (given !== undefined && !isOptions(given)) {
    return { raft: defaultRaftOptions, mistakes: [`raft: expected an object, found ${shown(given)}`] };
  }
  // As everywhere, undefined is what was not said.
  const said = Object.entries(given ?? {}).filter(([, value]) => value !== undefined);
  const raft = { ...defaultRaftOptions, ...Object.fromEntries(said) };
  return {
    raft,
    mistakes: [
      ...unknownOptions(raft, Object.keys(defaultRaftOptions), 'raft.'),
      ...raftOptionMistakes(raft).map((mistake) => `raft: ${mistake}`),
    ],
  };
}

/** Besides entries, a message holds names, and now and then a configuration. */
const MESSAGE_OVERHEAD_BYTES = 64 * 1024;

/** A command that the transport never carries would be in the leader's log for ever, and everything behind it. */
function tooLargeForTransport(
  { transport, commandBytesMax = COMMAND_BYTES_MAX }: OptionsOfAny,
  { messageBytesMax, snapshotChunkBytes }: RaftOptions,
): string[] {
  const carried = transport.messageBytesMax;
  if (carried === undefined) return [];
  const most = carried - MESSAGE_OVERHEAD_BYTES;
  return Object.entries({
    commandBytesMax,
    'raft.messageBytesMax': messageBytesMax,
    'raft.snapshotChunkBytes': snapshotChunkBytes,
  })
    .filter(([, bytes]) => bytes > most)
    .map(
      ([name, bytes]) =>
        `${name}: ${bytes} is more than the transport carries in one message (${carried}, less ` +
        `${MESSAGE_OVERHEAD_BYTES} for the rest of it); lower it, or raise the transport's bound`,
    );
}

function serveMistakes({
  serveClients,
  transport,
}: {
  readonly serveClients?: unknown;
  readonly transport: Transport;
}): string[] {
  if (serveClients === undefined || serveClients === false) return [];
  if (serveClients !== true) return [`serveClients: expected true or false, found ${shown(serveClients)}`];
  return typeof transport?.serveClients === 'function'
    ? []
    : ['serveClients: this transport takes no clients; tcpTransport does'];
}

function doorMistakes(doors: unknown): string[] {
  if (doors === undefined) return [];
  if (!isOptions(doors)) return [`doors: expected { clock, random }, found ${shown(doors)}`];
  return [
    ...lacking('doors.clock', doors.clock, ['now', 'wall', 'setTimer', 'clearTimer', 'endOfTurn']),
    ...lacking('doors.random', doors.random, ['integer', 'bytes']),
  ];
}

function bootstrapMistakes(
  id: unknown,
  bootstrap: { readonly members: readonly BootstrapMember[] } | undefined,
): string[] {
  if (bootstrap === undefined) return [];
  if (!isOptions(bootstrap)) return [`bootstrap: expected { members }, found ${shown(bootstrap)}`];
  if (!Array.isArray(bootstrap.members) || bootstrap.members.length === 0) {
    return ['bootstrap.members: expected a list of at least one { id, address }'];
  }
  const { mistakes, ids } = memberMistakes('bootstrap.members', bootstrap.members);
  if (!ids.has(id)) mistakes.push(`bootstrap.members: does not list this replica, ${shown(id)}`);
  return mistakes;
}

function joinMistakes(
  id: unknown,
  join: { readonly seeds: readonly BootstrapMember[] } | undefined,
): string[] {
  if (join === undefined) return [];
  if (!isOptions(join)) return [`join: expected { seeds }, found ${shown(join)}`];
  if (!Array.isArray(join.seeds)) return ['join.seeds: expected a list of { id, address }'];
  const { mistakes, ids } = memberMistakes('join.seeds', join.seeds);
  if (mistakes.length === 0 && [...ids].every((seed) => seed === id)) {
    mistakes.push('join.seeds: expected at least one member besides this replica');
  }
  return mistakes;
}

function metadataMistakes(metadata: Metadata | undefined): string[] {
  if (metadata === undefined) return [];
  const isRecord = typeof metadata === 'object' && metadata !== null && !Array.isArray(metadata);
  return isRecord && Object.values(metadata).every((value) => typeof value === 'string')
    ? []
    : ['metadata: expected an object of strings'];
}

/** One that cannot be called would be found out when the log is long already, or by a replica that needs it. */
function snapshotMistakes(stateMachine: unknown): string[] {
  const held = stateMachine as Record<'snapshot' | 'restore', unknown> | null | undefined;
  return (['snapshot', 'restore'] as const)
    .filter((method) => held?.[method] !== undefined && typeof held[method] !== 'function')
    .map((method) => `stateMachine.${method}: expected a function, found ${shown(held?.[method])}`);
}

import { type CommandCodec, remoteCodec } from '../common/codec/command-codec.ts';
import { logMemory } from '../common/codec/log-memory.ts';
import { InvalidOptions } from '../common/errors.ts';
import { aCodec, anId, aPositiveInteger, validateMembers, validateMethods } from '../common/option-checks.ts';
import { type ReadConsistency, validateConsistencyName } from '../common/requests/read-options.ts';
import type { Clock } from '../platform/clock.ts';
import type { Heap } from '../platform/heap.ts';
import type { Random } from '../platform/random.ts';
import { nodeClock } from '../platform/system/node-clock.ts';
import { heapOf } from '../platform/system/node-heap.ts';
import { nodeRandom } from '../platform/system/node-random.ts';
import { messageOf } from '../platform/thrown-value.ts';
import type { GroupId } from '../raft/identity.ts';
import type { BootstrapMember } from '../raft/message.ts';
import {
  expecting,
  isOptions,
  nested,
  type OptionTable,
  required,
  unchecked,
  validateOptions,
} from '../raft/option-validation.ts';
import type { Dial } from '../transport/client-channel.ts';
import { tcpAddressMistake } from '../transport/tcp/address-mistake.ts';
import { tcpDial } from '../transport/tcp/dial.ts';
import { aSecretWithoutTls, type Secret } from '../transport/tcp/tls/secret.ts';
import { certificatesOf, type TlsOptions } from '../transport/tcp/tls/tls-options.ts';
import { clientTls } from './client-tls.ts';
import { secretDial } from './secret-dial.ts';

/** The options of `connect`. */
export interface ClientOptions<Command, Result, Query, Answer> {
  /**
   * One or more members of the cluster, each with its id and transport address. The client discovers the
   * other members from them.
   */
  readonly members: readonly BootstrapMember[];
  /** The name of the Raft group, which must match the nodes' `group` option. Default: `'default'`. */
  readonly group?: GroupId | undefined;
  /**
   * Encodes commands. This codec, like those for results, queries and answers, must match the nodes' option
   * of the same name. Default: `msgpackCodec`.
   */
  readonly codec?: CommandCodec<Command> | undefined;
  readonly resultCodec?: CommandCodec<Result> | undefined;
  readonly queryCodec?: CommandCodec<Query> | undefined;
  readonly answerCodec?: CommandCodec<Answer> | undefined;
  /** How long a call keeps retrying if it does not set `timeoutMs`, in milliseconds. Default: 10,000. */
  readonly requestTimeoutMs?: number | undefined;
  /** The maximum number of pending calls. Further calls fail with `Overloaded`. Default: 65,536. */
  readonly pendingRequestsMax?: number | undefined;
  /**
   * The consistency level of reads that do not set `consistency`. Default: the `readConsistency` of the node
   * that serves the read.
   */
  readonly readConsistency?: ReadConsistency | undefined;
  /**
   * Decides what happens when a majority of the members' addresses answer for another cluster, for example
   * after a restore. With `fail`, calls fail with the reason `cluster-changed`. With `follow`, the client
   * switches to that cluster, whose state may be older. A command that may have reached the former cluster is
   * never resent, and fails with `OutcomeUnknown`. Default: `fail`.
   */
  readonly whenClusterChanges?: 'fail' | 'follow' | undefined;
  /**
   * The cluster's secret, or a credential from `createCredential`. Of several secrets, the first is presented and all are trusted.
   * A function is called for each new connection and once a minute, so it can reload a renewed credential.
   */
  readonly secret?: string | readonly string[] | (() => string | readonly string[]) | undefined;
  /**
   * The TLS settings for a cluster that uses certificates, with a client certificate issued by the cluster's
   * certificate authority. A function is called for each new connection, so it can reload renewed
   * certificates. Default: no TLS.
   */
  readonly tls?: TlsOptions | (() => TlsOptions) | undefined;
  /**
   * The backoff between connection attempts, in milliseconds. It grows from `fromMs` (default: 50) to `toMs`
   * (default: 2,000), with jitter.
   */
  readonly reconnect?:
    | { readonly fromMs?: number | undefined; readonly toMs?: number | undefined }
    | undefined;
  /**
   * Replaces the clock, the source of randomness or the network, for example in a simulation. Default: the
   * system's clock and randomness, and TCP.
   */
  readonly platform?:
    | {
        readonly clock?: Clock | undefined;
        readonly random?: Random | undefined;
        readonly dial?: Dial | undefined;
      }
    | undefined;
}

/** Like `ClientOptions`, but a member may also be a string: its `host:port`, or `id=host:port`. */
export interface ConnectOptions<Command, Result, Query, Answer>
  extends Omit<ClientOptions<Command, Result, Query, Answer>, 'members'> {
  /**
   * One or more members of the cluster. The client discovers the others from them. With `tls`, each needs its id,
   * because the member's certificate is checked against it.
   */
  readonly members: readonly (BootstrapMember | string)[];
}

/** The validated client options, with defaults filled in. */
export interface ClientSettings<Command, Result, Query, Answer> {
  /** An id is empty if only the address was given. */
  readonly members: readonly BootstrapMember[];
  readonly group: GroupId;
  readonly codecs: {
    readonly command: CommandCodec<Command>;
    readonly result: CommandCodec<Result>;
    readonly query: CommandCodec<Query>;
    readonly answer: CommandCodec<Answer>;
  };
  readonly requestTimeoutMs: number;
  readonly pendingRequestsMax: number;
  readonly readConsistency: ReadConsistency | null;
  readonly followsClusterChange: boolean;
  readonly usesOnlySeeds?: boolean;
  /** Records the highest index that the client has seen. A service shares it with the reads that bypass the client. */
  readonly progress?: { seenIndex: number } | undefined;
  /** Returns the error of the replica whose failure made a service close this client. */
  readonly stoppedBy?: () => unknown;
  readonly reconnectFromMs: number;
  readonly reconnectToMs: number;
  readonly clock: Clock;
  readonly random: Random;
  /** Null in a simulation that has no heap. */
  readonly heap: Heap | null;
  readonly dial: Dial;
}

/**
 * Validates the client options and fills in defaults.
 *
 * @throws InvalidOptions listing every validation problem.
 */
export function clientSettings<Command, Result, Query, Answer>(
  given: ConnectOptions<Command, Result, Query, Answer> | readonly string[] | string,
): ClientSettings<Command, Result, Query, Answer> {
  const options: ConnectOptions<Command, Result, Query, Answer> =
    typeof given === 'string' ? { members: given.split(',') } : isList(given) ? { members: given } : given;
  const problems = validateOptions(options, clientOptions);
  const certificates = isOptions(options) ? certificatesOf(options.tls, problems) : null;
  const secret = isOptions(options) ? firstSecret(options, problems) : undefined;
  const members = problems.length === 0 ? options.members.map(parseMember) : [];
  if (problems.length === 0) problems.push(...validateNetwork(options, members));
  if (problems.length > 0) throw new InvalidOptions(problems);
  const { platform } = options;
  const reload = typeof options.secret === 'function' ? options.secret : undefined;
  const clock = platform?.clock ?? systemClock;
  const timing = { clock, ...dialTiming };
  const tls = certificates === null ? null : clientTls(certificates, members, clock);
  return {
    members,
    group: options.group ?? 'default',
    codecs: {
      // A call keeps its bytes while it waits. In Node's pool, they would keep those of the process's other clients too.
      command: remoteCodec('codec', options.codec, logMemory()),
      result: remoteCodec('resultCodec', options.resultCodec),
      query: remoteCodec('queryCodec', options.queryCodec, logMemory()),
      answer: remoteCodec('answerCodec', options.answerCodec),
    },
    requestTimeoutMs: options.requestTimeoutMs ?? 10_000,
    pendingRequestsMax: options.pendingRequestsMax ?? 65_536,
    readConsistency: options.readConsistency ?? null,
    followsClusterChange: options.whenClusterChanges === 'follow',
    reconnectFromMs: options.reconnect?.fromMs ?? 50,
    reconnectToMs: options.reconnect?.toMs ?? 2000,
    clock,
    random: platform?.random ?? nodeRandom(),
    heap: heapOf(platform),
    dial:
      platform?.dial ??
      (secret === undefined ? tcpDial({ ...timing, tls }) : secretDial(secret, timing, reload)),
  };
}

type AnyOptions = ConnectOptions<unknown, unknown, unknown, unknown>;

const aPlatform = nested<NonNullable<AnyOptions['platform']>>('{ clock, random, dial }', {
  clock: unchecked,
  random: unchecked,
  dial: unchecked,
});

const clientOptions: OptionTable<AnyOptions> = {
  members: required(validateClientMembers),
  group: anId,
  codec: aCodec,
  resultCodec: aCodec,
  queryCodec: aCodec,
  answerCodec: aCodec,
  requestTimeoutMs: aPositiveInteger,
  pendingRequestsMax: aPositiveInteger,
  readConsistency: (_name, level) => validateConsistencyName(level),
  whenClusterChanges: expecting('"fail" or "follow"', (mode) => mode === 'fail' || mode === 'follow'),
  // `certificatesOf` and `firstSecret` validate these options as they read them.
  tls: unchecked,
  secret: unchecked,
  reconnect: nested<NonNullable<AnyOptions['reconnect']>>('an object', {
    fromMs: aPositiveInteger,
    toMs: aPositiveInteger,
  }),
  platform: aPlatform,
};

/** One object for all clients, because only clients with the same clock share connections. */
const systemClock = nodeClock();

export const dialTiming = {
  /** The time allowed for connecting, including the handshake. */
  handshakeTimeoutMs: 5000,
  /**
   * The interval between keep-alive probes on a connection in use. The connection is closed after three
   * intervals without a response.
   */
  keepAliveMs: 2000,
};

/** Returns the first value of the option `secret`, and appends its problems. */
function firstSecret(
  { secret, tls }: Pick<AnyOptions, 'secret' | 'tls'>,
  problems: string[],
): Secret | undefined {
  if (secret === undefined) return undefined;
  try {
    const value = typeof secret === 'function' ? secret() : secret;
    problems.push(...aSecretWithoutTls('secret', value, { tls }));
    return value;
  } catch (error) {
    problems.push(`secret: ${messageOf(error)}`);
    return undefined;
  }
}

const isList = (value: unknown): value is readonly string[] => Array.isArray(value);

function parseMember(member: BootstrapMember | string): BootstrapMember {
  if (typeof member !== 'string') return { id: member.id, address: member.address };
  const equals = member.indexOf('=');
  return { id: member.slice(0, Math.max(0, equals)).trim(), address: member.slice(equals + 1).trim() };
}

function validateClientMembers(_name: string, members: unknown, { tls }: AnyOptions): string[] {
  if (!Array.isArray(members) || members.length === 0)
    return ['members: expected a list of at least one "host:port" or { id, address }'];
  const isBare = (at: number): boolean => typeof members[at] === 'string' && !members[at].includes('=');
  const parsed = members.map((member) => (typeof member === 'string' ? parseMember(member) : member));
  const { problems } = validateMembers('members', parsed, isBare);
  const bare = parsed.findIndex((_, at) => isBare(at));
  if (tls !== undefined && bare >= 0) {
    problems.push(
      `members[${bare}]: with \`tls\`, a member needs the id that its certificate names; write "ID=${parsed[bare].address}"`,
    );
  }
  return problems;
}

/** Checks that the client can dial at least one member, from which it learns the addresses of the others. */
function validateNetwork(options: AnyOptions, members: readonly BootstrapMember[]): string[] {
  const dial = options.platform?.dial ?? null;
  if (dial !== null) return validateMethods('platform', options.platform, ['dial']);
  const mistakes = members.map(({ address }) => tcpAddressMistake(address));
  return mistakes.includes(null) ? [] : mistakes.map((mistake, at) => `members[${at}].address: ${mistake}`);
}

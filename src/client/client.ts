import { Closed, InvalidOptions, Overloaded, ReadFailed } from '../common/errors.ts';
import { giveHome } from '../common/leases/holder-home.ts';
import { pendingFlushes } from '../common/requests/joined-calls.ts';
import { PRIORITY_RESERVE, type PriorityOptions, validatePriority } from '../common/requests/priority.ts';
import {
  type Anything,
  knownToBeLong,
  type ReadOptions,
  staysWithLeader,
  validateConsistencyName,
  validateMaxStaleness,
} from '../common/requests/read-options.ts';
import { type GiveUp, giveUpProposal, type RequestOptions, refusalOf } from '../common/requests/request.ts';
import type { SubscribeOptions, Subscription } from '../common/subscriptions/subscription.ts';
import type { ClusterId, NodeId } from '../raft/identity.ts';
import type { CallLimits } from './client-call.ts';
import type { PinOptions } from './cluster-identity.ts';
import type { ClusterView } from './cluster-view.ts';
import { Dispatcher } from './dispatcher.ts';
import { ManagedSession } from './managed-session.ts';
import { type ClientOptions, type ClientSettings, type ConnectOptions, clientSettings } from './options.ts';
import { ReadCall, type ReadCallContext } from './read-call.ts';
import { RemoteStreams } from './streams/remote-streams.ts';

/**
 * Creates a client, which uses a cluster from a process that is not a member. Returns immediately; the client
 * connects in the background, and keeps reconnecting until it is closed.
 *
 * ```ts
 * await using client = connect({ members: ['10.0.0.1:7001', '10.0.0.2:7001'] });
 * const result = await client.propose(command);
 * const answer = await client.read(query);
 * ```
 *
 * The nodes must be opened with `serveClients: true`.
 *
 * @param options - The options, or only the members, as a list or separated by commas.
 * @throws InvalidOptions listing every validation problem in the options.
 */
export function connect<Command, Result = unknown, Query = Anything, Answer = unknown>(
  options: ConnectOptions<Command, Result, Query, Answer> | readonly string[] | string,
): Client<Command, Result, Query, Answer>;
/** Creates a client from options that give each member as `{ id, address }`. */
export function connect<Command, Result = unknown, Query = Anything, Answer = unknown>(
  options: ClientOptions<Command, Result, Query, Answer>,
): Client<Command, Result, Query, Answer>;
export function connect<Command, Result, Query, Answer>(
  options: ConnectOptions<Command, Result, Query, Answer> | readonly string[] | string,
): Client<Command, Result, Query, Answer> {
  return new Client(clientSettings(options));
}

/** A client of a cluster, created by `connect`. The type parameters are those of the nodes' state machine. */
export class Client<Command, Result, Query, Answer> implements AsyncDisposable {
  readonly #settings: ClientSettings<Command, Result, Query, Answer>;
  readonly #readContext: ReadCallContext<Answer>;
  readonly #dispatcher: Dispatcher;
  readonly #session: ManagedSession<Result>;
  readonly #streams: RemoteStreams;
  /** Ends the workers and the leases of a definition, whose timers would keep the process alive. */
  readonly #beforeClose = new Set<() => Promise<void>>();
  #pendingCalls = 0;
  #closing: Promise<void> | null = null;

  constructor(settings: ClientSettings<Command, Result, Query, Answer>) {
    const { codecs, requestTimeoutMs: timeoutMs } = settings;
    const dispatcher = new Dispatcher(settings.members, settings, timeoutMs);
    const onEnded = this.#onEnded;
    this.#settings = settings;
    giveHome(this, { clock: settings.clock, random: settings.random, beforeClose: this.#beforeClose });
    this.#dispatcher = dispatcher;
    (settings as InternalSettings)[ROUTE_READER]?.(() => dispatcher.cluster.routeToLeader);
    this.#session = new ManagedSession(dispatcher, codecs.result, timeoutMs, onEnded);
    this.#streams = new RemoteStreams(dispatcher, settings.heap);
    (settings as InternalSettings)[STREAMS_READER]?.(this.#streams);
    this.#readContext = {
      dispatcher,
      answerOf: (outcome) => {
        if (outcome.kind !== 'answered') throw new Error(`unexpected answer to a read: ${outcome.kind}`);
        return codecs.answer.decode(outcome.payload);
      },
      onEnded,
    };
  }

  /**
   * The id of the cluster that the client uses, or null while it is not known. It changes when the client
   * follows a new cluster (`whenClusterChanges`).
   */
  get clusterId(): ClusterId | null {
    return this.#dispatcher.cluster.clusterId;
  }

  /**
   * Proposes a command, and resolves with the value that the state machine returned for it. The client
   * resends the command to the current leader until it gets an answer or the call times out (default:
   * `requestTimeoutMs`). Resending never applies the command twice.
   *
   * @throws OutcomeUnknown if the call timed out or was aborted, or the client was closed, after the command
   *   was sent. The command may still be applied.
   * @throws ProposalDropped, Overloaded, ValueRefused or Closed if the command will never be applied.
   * @throws CommandRefused if the state machine refused the command.
   * @throws SessionExpired if the client's session expired while an answer was outstanding, or the command
   *   was applied and its result is lost.
   */
  propose(command: Command, options: RequestOptions & PinOptions & PriorityOptions = {}): Promise<Result> {
    // `propose` and `read` are deliberately not `async` methods, because that would allocate two more
    // promises per call. This `try` turns synchronous errors into rejections instead.
    try {
      const limits = this.#limitsOf(options, giveUpProposal, options.priority);
      const encoded = this.#settings.codecs.command.encode(command);
      this.#pendingCalls += 1;
      return this.#session.propose(encoded, limits);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Runs a query against the state machine, and resolves with its result. The consistency level defaults to
   * the client's `readConsistency`, then to the node's, then to `linearizable`, which reflects every command
   * acknowledged before the call. A `local` read reflects at least the calls that this client has completed.
   *
   * @throws ReadFailed if the read timed out or was aborted, the state machine's `query` threw, or the client
   *   cannot use the cluster; see `reason`.
   * @throws TooStale if a local read cannot be proven to satisfy `maxStalenessMs`.
   * @throws InvalidOptions for an unknown consistency level, or a lease read that the nodes do not allow.
   * @throws Overloaded if too many calls are pending, or Closed if the client is closed.
   */
  read(query: Query, options: ReadOptions & PinOptions = {}): Promise<Answer> {
    const { codecs, readConsistency } = this.#settings;
    try {
      const limits = this.#limitsOf(options, readNotStarted);
      const consistency = options.consistency ?? readConsistency;
      const { maxStalenessMs } = options;
      const problems = consistency === null ? [] : validateConsistencyName(consistency);
      if (problems.length > 0) throw new InvalidOptions(problems);
      const problem = validateMaxStaleness(consistency ?? 'linearizable', maxStalenessMs);
      if (problem !== null) throw problem;
      const request = {
        kind: 'read',
        consistency,
        maxStalenessMs: maxStalenessMs ?? null,
        query: codecs.query.encode(query),
      } as const;
      const call = new ReadCall(this.#readContext, request, limits);
      call.isDeclaredLong = knownToBeLong in options;
      if (staysWithLeader in options) call.mayReadNearby = false;
      this.#pendingCalls += 1;
      this.#dispatcher.dispatch(call);
      return call.promise;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Subscribes to the events that the state machine emits on a stream. They arrive in order, without gaps or
   * duplicates. If the replica fails or loses its leader, the client continues on another one.
   *
   * This method never throws: the iteration and `ready()` report every failure (see docs/reference/state-machines.md#subscriptions).
   */
  subscribe<Event = unknown>(stream: string, options: SubscribeOptions = {}): Subscription<Event> {
    return this.#streams.subscribe(stream, options);
  }

  /**
   * Resolves with the leader's id and address once a leader is known.
   *
   * @throws ReadFailed if no leader is known within `timeoutMs` (default: `requestTimeoutMs`), or the call is
   *   aborted.
   * @throws Closed if the client is closed.
   */
  async waitForLeader(options: RequestOptions = {}): Promise<{ id: NodeId; address: string }> {
    const limits = this.#limitsOf(options, readNotStarted);
    this.#pendingCalls += 1;
    return this.#dispatcher.waitForLeader(limits).finally(this.#onEnded);
  }

  /**
   * Closes the client's session, waiting at most one second for the cluster to confirm, then disconnects and
   * rejects any calls that are still pending. Subscriptions fail with `Closed` at once or, if there are hundreds, in
   * slices before the promise resolves. Idempotent.
   */
  close(): Promise<void> {
    for (const flush of pendingFlushes) flush();
    this.#dispatcher.isClosing = true;
    if (this.#closing) return this.#closing;
    const ending = this.#streams.close();
    this.#closing = this.#session.close(CLOSE_WITHIN_MS).finally(() => {
      this.#dispatcher.close();
      return ending;
    });
    for (const end of this.#beforeClose) void end();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Returns the timeout, signal, pin and priority for a new call.
   *
   * @param notStartedError - Creates the error for a call whose signal is already aborted.
   * @throws if the client is closed or overloaded, the options are invalid, or the signal is already aborted.
   */
  #limitsOf(
    options: RequestOptions & PinOptions,
    notStartedError: GiveUp,
    priority?: CallLimits['priority'],
  ): CallLimits {
    if (this.#closing !== null) throw new Closed(this.#settings.stoppedBy?.(), 'client');
    const refused = refusalOf(options, notStartedError) ?? validatePriority(priority);
    if (refused !== null) throw refused;
    const { timeoutMs, signal, pin } = options;
    if (pin !== undefined && pin?.clusterId !== null && typeof pin?.clusterId !== 'string')
      throw new InvalidOptions(['pin: expected { clusterId }, with the id of a cluster or null']);
    const reserve = priority === 'high' ? PRIORITY_RESERVE.requests : 0;
    if (this.#pendingCalls >= this.#settings.pendingRequestsMax + reserve) {
      throw new Overloaded(
        'pending-requests',
        `${this.#pendingCalls} calls are pending; wait for some to finish`,
      );
    }
    return { timeoutMs: timeoutMs ?? this.#settings.requestTimeoutMs, signal, pin, priority };
  }

  readonly #onEnded = (): void => {
    this.#pendingCalls -= 1;
  };
}

const CLOSE_WITHIN_MS = 1000;

const readNotStarted: GiveUp = (_isSent, why, interruption) =>
  new ReadFailed(`the call was not started: ${why}`, interruption);

/** Returns the member to which a client sends its commands: the leader, unless only another member answers. */
export type Route = () => ClusterView['routeToLeader'];

/** The key of an internal setting: a function to which a new client passes its `Route`. */
export const ROUTE_READER = Symbol('route reader');

/** The key of an internal setting: a function to which a new client passes its subscriptions and watches. */
export const STREAMS_READER = Symbol('streams reader');

interface InternalSettings {
  readonly [STREAMS_READER]?: (streams: RemoteStreams) => void;
  readonly [ROUTE_READER]?: (route: Route) => void;
}

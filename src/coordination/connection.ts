import {
  Closed,
  CommandRefused,
  type Cursor,
  ForeignCursor,
  InvalidOptions,
  KontikiError,
  ProposalDropped,
  type ProposeOptions,
  ReadFailed,
  type ReadOptions,
  type RequestOptions,
  type SubscribeOptions,
  type Subscription,
  ValueRefused,
} from '../index.ts';
import type { Clock } from '../platform/clock.ts';
import { invalid, type OriginOptions } from './arguments.ts';
import { type CoordinationRefusal, CoordinationRefused } from './errors.ts';
import { type OriginOf, Origins } from './origins.ts';
import type { Commands, CoordinationCommand, CoordinationQuery, Queries } from './protocol.ts';

/**
 * A `RaftNode` that runs the coordination state machine, or a client of such nodes. A wrapper around one must pass
 * on all options, and should pass on `clusterId`.
 */
export interface CoordinationCluster {
  readonly clusterId?: string | null | undefined;
  propose(command: CoordinationCommand, options?: ProposeOptions & { readonly pin?: Pin }): Promise<unknown>;
  read(query: CoordinationQuery, options?: ReadOptions & { readonly pin?: Pin }): Promise<unknown>;
  subscribe<Event>(stream: string, options?: SubscribeOptions): Subscription<Event>;
}

/** The only cluster that may receive a call. If it is null, the answer sets it to the cluster that it came from. */
export interface Pin {
  clusterId: string | null;
}

export const unpinned = (): Pin => ({ clusterId: null });

/** Returns the position after which a subscription continues from an answer, in the cluster of that answer. */
export function cursorOf({ clusterId }: Pin, sequence: number): Cursor | number {
  return clusterId === null ? sequence : { cluster: clusterId, sequence };
}

/** The pause before an idempotent call is repeated. */
export const RETRY_MS = 25;

/**
 * The typed access to the cluster that all parts of a `Coordinator` share.
 *
 * Every cluster counts its lease ids, tokens and revisions from the same start, and the state machine cannot tell
 * another cluster's from its own. Each call that names one therefore carries a pin. A client checks the pin whenever
 * it sends an attempt. A node stays in its cluster, so one check here is enough.
 */
export class Connection {
  readonly cluster: CoordinationCluster;
  readonly clock: Clock;
  readonly origins = new Origins();
  /** Called with the id of a cluster that the node or client no longer reaches. */
  onClusterGone = (_clusterId: string): void => {};
  #clusterId: string | null = null;
  /** The open watches and observers. */
  readonly #watchers = new Set<AbortController>();
  readonly #watchersMax: number;
  #isClosed = false;

  constructor(cluster: CoordinationCluster, clock: Clock, watchersMax: number) {
    this.cluster = cluster;
    this.clock = clock;
    this.#watchersMax = watchersMax;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  refuseWhenClosed(): void {
    if (this.#isClosed) throw new Closed(null, 'coordinator');
  }

  /** Returns the id of the cluster that calls go to now, or null if it is not known. Reports a change first. */
  currentCluster(answeredBy: string | null = null): string | null {
    const former = this.#clusterId;
    this.#clusterId = this.cluster.clusterId ?? answeredBy ?? former;
    if (former !== null && former !== this.#clusterId) this.onClusterGone(former);
    return this.#clusterId;
  }

  /** Returns the function that finds the cluster of each bare number in a call with these options. */
  originsIn({ clusterId = null }: OriginOptions = {}): OriginOf {
    if (clusterId !== null && typeof clusterId !== 'string') invalid('clusterId: expected a string');
    return (identifier) => clusterId ?? this.origins.of(identifier) ?? this.currentCluster();
  }

  isForeign(clusterId: string | null): boolean {
    return clusterId !== null && clusterId !== (this.currentCluster() ?? clusterId);
  }

  /**
   * Returns whether a call failed without any effect because its pin names another cluster than the current one. It
   * is false for a client that does not follow the new cluster, whose own error the caller needs to see.
   */
  wasForeign(error: unknown, pin: Pin): boolean {
    return isClusterChange(error) && error.outcomeKnown && this.isForeign(pin.clusterId);
  }

  propose<Name extends keyof Commands>(
    command: readonly [Name, ...Parameters<Commands[Name]>],
    { timeoutMs, signal }: RequestOptions = {},
    pin: Pin = unpinned(),
  ): Promise<ReturnType<Commands[Name]>> {
    const options = { timeoutMs, signal, forward: true, pin };
    return this.#call(options, ProposalDropped, () => this.cluster.propose(command as never, options));
  }

  read<Name extends keyof Queries>(
    query: readonly [Name, ...Parameters<Queries[Name]>],
    { timeoutMs, signal, consistency, maxStalenessMs }: ReadOptions = {},
    pin: Pin = unpinned(),
  ): Promise<ReturnType<Queries[Name]>> {
    const options = { timeoutMs, signal, consistency, maxStalenessMs, pin };
    return this.#call(options, ReadFailed, () => this.cluster.read(query as never, options));
  }

  async #call<Answer>(
    { timeoutMs, signal, pin }: RequestOptions & { readonly pin: Pin },
    Failure: typeof ProposalDropped | typeof ReadFailed,
    send: () => Promise<unknown>,
  ): Promise<Answer> {
    // A node that is still bootstrapping or joining has a cluster id once it can serve a read.
    if (pin.clusterId !== null && this.cluster.clusterId === null)
      await this.read(['revision'], { timeoutMs, signal, consistency: 'linearizable' });
    if (this.cluster.clusterId !== undefined && this.isForeign(pin.clusterId)) {
      const why = `the call is for cluster ${pin.clusterId}, but this is cluster ${this.#clusterId}`;
      throw new Failure(why, { reason: 'cluster-changed' });
    }
    const intended = pin.clusterId ?? this.#clusterId;
    try {
      const answer = await send();
      pin.clusterId ??= this.cluster.clusterId ?? null;
      this.currentCluster(pin.clusterId);
      return answer as Answer;
    } catch (error) {
      if (intended !== null && isClusterChange(error)) this.onClusterGone(intended);
      throw translateRefusal(error);
    }
  }

  /** Waits before a retry. Resolves early if the signal aborts. */
  pause(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const finish = (): void => {
        this.clock.clearTimer(timer);
        stopListening();
        resolve();
      };
      const timer = this.clock.setTimer(signal?.aborted ? 0 : RETRY_MS, finish);
      const stopListening = onAbort(signal, finish);
    });
  }

  /** Registers a watch or an observer, until the returned controller, `signal` or `close` aborts it. */
  openWatcher(signal: AbortSignal | undefined): AbortController {
    this.refuseWhenClosed();
    signal?.throwIfAborted();
    if (this.#watchers.size >= this.#watchersMax)
      throw new CoordinationRefused(
        'too-many-watchers',
        `${this.#watchersMax} watchers are open (watchersMax)`,
      );
    const watcher = new AbortController();
    const stopListening = onAbort(signal, () => watcher.abort());
    this.#watchers.add(watcher);
    onAbort(watcher.signal, () => {
      stopListening();
      this.#watchers.delete(watcher);
    });
    return watcher;
  }

  close(): void {
    this.#isClosed = true;
    for (const watcher of this.#watchers) watcher.abort();
  }
}

const PERMANENT_ERRORS = [
  Closed,
  CoordinationRefused,
  CommandRefused,
  InvalidOptions,
  ValueRefused,
  ForeignCursor,
];
/** The reasons for which a read or a command keeps failing until an operator changes something. */
const PERMANENT_REASONS: readonly unknown[] = [
  'cluster-changed',
  'not-trusted',
  'not-served',
  'other-version',
  'other-receiver',
  'too-large',
  'undecodable',
  'query-failed',
  'isolated',
] satisfies (ReadFailed | ProposalDropped)['reason'][];

/** Returns whether repeating the call that failed with this error can succeed. */
export function isTransient(error: unknown): boolean {
  if (!(error instanceof KontikiError) || PERMANENT_ERRORS.some((kind) => error instanceof kind))
    return false;
  return !('reason' in error && PERMANENT_REASONS.includes(error.reason));
}

export function isClusterChange(error: unknown): error is KontikiError {
  return error instanceof KontikiError && 'reason' in error && error.reason === 'cluster-changed';
}

/**
 * Makes a generator's `return` and `throw` abort the controller first. They would otherwise wait behind a pending
 * `next`, so a stream that is destroyed would keep its watcher open until the next event.
 */
export function abortingOnReturn<Item>(
  controller: AbortController,
  generator: AsyncGenerator<Item, void>,
): AsyncGenerator<Item, void> {
  for (const method of ['return', 'throw'] as const) {
    const end = generator[method].bind(generator);
    generator[method] = (argument: undefined) => {
      controller.abort();
      return end(argument);
    };
  }
  return generator;
}

function translateRefusal(error: unknown): unknown {
  if (!(error instanceof CommandRefused)) return error;
  const reason = (error.details as { coordination?: CoordinationRefusal } | undefined)?.coordination;
  return reason === undefined ? error : new CoordinationRefused(reason, error.message);
}

const listenersBySignal = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls `listener` when the signal aborts, and returns a function that removes it. All listeners of a signal share
 * one event listener, because Node.js warns about a signal that has more than ten.
 */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal === undefined) return () => {};
  const listeners = listenersBySignal.get(signal) ?? listenTo(signal);
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

function listenTo(signal: AbortSignal): Set<() => void> {
  const listeners = new Set<() => void>();
  signal.addEventListener('abort', () => {
    for (const listener of listeners) listener();
  });
  listenersBySignal.set(signal, listeners);
  return listeners;
}

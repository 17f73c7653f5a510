import {
  Closed,
  CommandRefused,
  ForeignCursor,
  InvalidOptions,
  KontikiError,
  type ProposalDropped,
  type ProposeOptions,
  type ReadFailed,
  type ReadOptions,
  type RequestOptions,
  type SubscribeOptions,
  type Subscription,
  ValueRefused,
} from '../index.ts';
import type { Clock } from '../platform/clock.ts';
import { type CoordinationRefusal, CoordinationRefused } from './errors.ts';
import type { Commands, CoordinationCommand, CoordinationQuery, Queries } from './protocol.ts';

/** A `RaftNode` that runs the coordination state machine, or a client of such nodes. */
export interface CoordinationCluster {
  propose(command: CoordinationCommand, options?: ProposeOptions): Promise<unknown>;
  read(query: CoordinationQuery, options?: ReadOptions): Promise<unknown>;
  subscribe<Event>(stream: string, options?: SubscribeOptions): Subscription<Event>;
}

/** The pause before an idempotent call is repeated. */
export const RETRY_MS = 25;

/** The typed access to the cluster that all parts of a `Coordinator` share. */
export class Connection {
  readonly cluster: CoordinationCluster;
  readonly clock: Clock;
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

  propose<Name extends keyof Commands>(
    command: readonly [Name, ...Parameters<Commands[Name]>],
    { timeoutMs, signal }: RequestOptions = {},
  ): Promise<ReturnType<Commands[Name]>> {
    const result = this.cluster.propose(command as never, { timeoutMs, signal, forward: true });
    return result.catch(translateRefusal) as Promise<ReturnType<Commands[Name]>>;
  }

  read<Name extends keyof Queries>(
    query: readonly [Name, ...Parameters<Queries[Name]>],
    { timeoutMs, signal, consistency, maxStalenessMs }: ReadOptions = {},
  ): Promise<ReturnType<Queries[Name]>> {
    const answer = this.cluster.read(query as never, { timeoutMs, signal, consistency, maxStalenessMs });
    return answer as Promise<ReturnType<Queries[Name]>>;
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

function translateRefusal(error: unknown): never {
  if (!(error instanceof CommandRefused)) throw error;
  const reason = (error.details as { coordination?: CoordinationRefusal } | undefined)?.coordination;
  throw reason === undefined ? error : new CoordinationRefused(reason, error.message);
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

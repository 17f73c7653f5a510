import { untrustedMsgpackCodec } from '../../../../common/codec/command-codec.ts';
import { WorkSet } from '../../../../common/collections/work-set.ts';
import { Closed, ReadFailed } from '../../../../common/errors.ts';
import {
  ACCEPTED,
  keyOfCall,
  type WatchRequest,
  withoutOutcome,
} from '../../../../common/watches/protocol.ts';
import type { PluginNode } from '../../../../node/runtime/plugin.ts';
import { Pacer, Slices } from '../../../../platform/slices.ts';
import { isOfStream } from '../../../base/envelope.ts';
import type { DefinedHooks } from '../internals.ts';
import { QueryRuns } from './query-runs.ts';
import { RerunSchedule } from './rerun-schedule.ts';
import type { SharedRun } from './shared-run.ts';
import { WatchBudget } from './watch-budget.ts';
import { WatchedQuery, Watcher, type WatchOutlet } from './watched-query.ts';

type WatchHubParts = Pick<
  PluginNode,
  | 'clock'
  | 'replica'
  | 'whyUnserved'
  | 'standstill'
  | 'reads'
  | 'applier'
  | 'subscriptions'
  | 'memory'
  | 'weights'
>;

/** The memory that a watcher takes besides its query's input, result and reads. */
const WATCHER_BYTES = 1000;

const calls = untrustedMsgpackCodec<unknown>();

/**
 * All watches that a node serves, to its own process and to clients. A watcher first passes a linearizable read. From then on, it
 * is sent the result of its query whenever it has a credit, and that result differs from the one that it knows.
 *
 * A query runs only on the applied state, between two entries, and that state never goes back (`Applier.readableIndex`). A result
 * that is not stale equals the result on that state, because no write has touched what the query read.
 */
export class WatchHub {
  readonly budget: WatchBudget;
  readonly runs: QueryRuns;
  readonly subscriptions: WatchHubParts['subscriptions'];
  readonly #parts: WatchHubParts;
  readonly #defined: DefinedHooks;
  readonly #watchers = new Set<Watcher>();
  readonly #queries = new Map<string, WatchedQuery>();
  /** The watchers that wait for the next linearizable read, and those that need a look. */
  #arrived = new Set<Watcher>();
  readonly #due = new WorkSet<Watcher>();
  /** The queries of first values. Like reads, they neither wait for the share of the reruns nor use it up. */
  readonly #firstRuns = new WorkSet<WatchedQuery>();
  /** One write can outdate thousands of queries, so it only lists them here. */
  readonly #outdated = new WorkSet<WatchedQuery>();
  readonly #reruns: RerunSchedule<WatchedQuery>;
  readonly #slices: Slices;
  /** Paces what happens to thousands of watchers at once. */
  readonly #pacer: Pacer;
  /** Present while a linearizable read is in progress. */
  #barrier: AbortController | null = null;
  #stopListening: (() => void) | null = null;
  #isScheduled = false;

  constructor(parts: WatchHubParts, defined: DefinedHooks) {
    this.subscriptions = parts.subscriptions;
    this.#parts = parts;
    this.#defined = defined;
    this.budget = new WatchBudget(parts);
    const onOutdated = (query: WatchedQuery): void => {
      this.#outdated.add(query);
      this.#schedule();
    };
    this.runs = new QueryRuns({
      clock: parts.clock,
      reads: parts.reads,
      defined,
      budget: this.budget,
      onOutdated,
    });
    this.#reruns = new RerunSchedule(parts.clock, () => this.#schedule());
    this.#slices = new Slices(parts.clock);
    this.#pacer = new Pacer(parts.clock);
  }

  get size(): number {
    return this.#watchers.size;
  }

  /** @throws Closed, ReadFailed or Overloaded. */
  add(id: number, outlet: WatchOutlet, request: WatchRequest): Watcher {
    const { replica, subscriptions } = this.#parts;
    const obstacle = replica.isClosing ? new Closed(replica.stopped ?? null) : this.#obstacle();
    if (obstacle !== null) throw obstacle;
    const key = keyOfCall(request.call);
    const claimant = isOfStream(key)
      ? { isOfStream: true, caller: undefined }
      : { isOfStream: false, caller: outlet.caller };
    this.budget.admit(claimant, WATCHER_BYTES + key.length);
    const watcher = new Watcher(id, outlet, key, claimant, request);
    this.#watchers.add(watcher);
    this.#arrived.add(watcher);
    this.#stopListening ??= subscriptions.listen(() => this.#onReplicaChanged());
    this.#acceptEarly(watcher);
    this.#schedule();
    return watcher;
  }

  grant(watcher: Watcher): void {
    watcher.hasCredit = true;
    this.resume(watcher);
  }

  resume(watcher: Watcher): void {
    if (watcher.query === null) return;
    this.#due.add(watcher);
    this.#schedule();
  }

  /** Releases a watcher. Returns false if it had already ended. */
  remove(watcher: Watcher): boolean {
    if (!this.#watchers.delete(watcher)) return false;
    const { query } = watcher;
    watcher.query = null;
    this.#arrived.delete(watcher);
    this.#due.delete(watcher);
    this.budget.release(watcher.claimant, WATCHER_BYTES + watcher.key.length);
    query?.watchers.delete(watcher);
    if (query?.watchers.size === 0) this.#drop(query);
    if (this.size > 0) return true;
    this.#barrier?.abort();
    this.#stopListening?.();
    this.#stopListening = null;
    return true;
  }

  /** Fails watchers, or removes them if `failure` is null, a few per turn. */
  endAll(watchers: Iterable<Watcher>, failure: { readonly error: unknown } | null): void {
    this.#pacer.runEach([...watchers], (watcher) => {
      if (this.remove(watcher) && failure !== null) watcher.outlet.onFailed(watcher, failure.error, false);
    });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#slices.later(() => {
      this.#isScheduled = false;
      this.#work();
    });
  }

  #work(): void {
    if (this.#obstacle() !== null) return;
    if (this.#barrier === null && this.#arrived.size > 0) void this.#admitArrived();
    while (this.#step()) {
      if (!this.#slices.isOver()) continue;
      this.#schedule();
      return;
    }
  }

  /** Returns false if nothing can be done now. Reruns precede first values, which could otherwise starve them. */
  #step(): boolean {
    const watcher = this.#due.take();
    if (watcher !== undefined) this.#serve(watcher);
    const outdated = this.#outdated.take();
    if (outdated?.isStale === true && outdated.isAwaited) this.#reruns.add(outdated);
    if (watcher !== undefined || outdated !== undefined) return true;
    if (this.#parts.applier.readableIndex === null) {
      this.#parts.reads.whenReadable(this.#resumeWork);
      return false;
    }
    const scheduled = this.#reruns.next();
    const query = scheduled ?? this.#firstRuns.take();
    if (query === undefined) return false;
    this.#reruns.cancel(query);
    this.#firstRuns.delete(query);
    if (query.isAwaited && !query.isPreparing) this.#run(query, scheduled !== undefined);
    return true;
  }

  readonly #resumeWork = (): void => {
    this.#slices.begin();
    this.#work();
  };

  /** The watchers that have arrived share one read, which begins after the last of them. */
  async #admitArrived(): Promise<void> {
    const watchers = this.#arrived;
    this.#arrived = new Set();
    this.#barrier = new AbortController();
    try {
      await this.#parts.reads.uncountedBarrier(this.#barrier.signal);
      for (const watcher of watchers) this.#due.add(watcher);
    } catch (error) {
      this.endAll(watchers, { error });
    }
    this.#barrier = null;
    if (this.size > 0) this.#schedule();
  }

  #serve(watcher: Watcher): void {
    if (!this.#watchers.has(watcher)) return;
    const query = watcher.query ?? this.#attach(watcher);
    if (watcher.outlet.postpones(watcher)) return;
    if (!watcher.isAccepted) watcher.outlet.send(watcher, ACCEPTED);
    watcher.isAccepted = true;
    if (!watcher.hasCredit) return;
    if (watcher.takesResultOf(query)) this.#send(watcher, query);
    else if (watcher.needsNewRun) this.#firstRuns.add(query);
    else {
      watcher.isOwed = false;
      if (query.isStale) this.#reruns.add(query);
    }
  }

  #attach(watcher: Watcher): WatchedQuery {
    const query = this.#queries.get(watcher.key) ?? new WatchedQuery(watcher);
    this.#queries.set(query.key, query);
    query.watchers.add(watcher);
    query.runsSeen = this.runs.count;
    watcher.query = query;
    return query;
  }

  #send(watcher: Watcher, query: WatchedQuery): void {
    const beganAt = this.#parts.clock.now();
    const run = query.run as SharedRun<WatchedQuery>;
    const result = run.result as Uint8Array;
    // Another query may have renewed the run since this one took it.
    query.runsSeen = Math.max(query.runsSeen, run.number);
    const message = query.digest === watcher.known ? withoutOutcome(result) : result;
    const { needsNewRun } = watcher;
    watcher.known = query.digest;
    watcher.hasCredit = false;
    watcher.needsNewRun = false;
    watcher.isOwed = false;
    watcher.outlet.send(watcher, message);
    if (!needsNewRun) this.#reruns.charge(query, beganAt);
  }

  #run(query: WatchedQuery, isScheduled: boolean): void {
    const beganAt = this.#parts.clock.now();
    try {
      const prepared = this.#prepare(query);
      if (prepared === null) return;
      const runsBefore = this.runs.count;
      const { run, hasGrown } = this.runs.renew(query, prepared.call);
      this.#reruns.onRun(query, beganAt, isScheduled, run.number > runsBefore ? undefined : run.durationMs);
      if (hasGrown) this.#failWithoutRoom(run.queries);
    } catch (error) {
      this.#reruns.onRun(query, beganAt, isScheduled);
      this.#fail(query, error, true);
    }
    for (const watcher of query.watchers) {
      if (!watcher.hasCredit) continue;
      watcher.isOwed = true;
      this.#due.add(watcher);
    }
  }

  /** Each run decodes the input again, because a query may change it. Returns null if the run must wait for its schema. */
  #prepare(query: WatchedQuery): { readonly call: unknown } | null {
    const call = query.preparedCall ?? this.#decode(query);
    query.preparedCall = null;
    const prepared = this.#defined.prepareQuery(call);
    if (prepared === undefined) return { call };
    query.isPreparing = true;
    void prepared.then(() => this.#onPrepared(query, call));
    return null;
  }

  #decode({ key }: WatchedQuery): unknown {
    const encoded = Buffer.from(key, 'latin1');
    this.#parts.weights.check('query', encoded);
    return calls.decode(encoded);
  }

  #onPrepared(query: WatchedQuery, call: unknown): void {
    query.isPreparing = false;
    query.preparedCall = call;
    for (const watcher of query.watchers) this.resume(watcher);
  }

  #failWithoutRoom(queries: Iterable<WatchedQuery>): void {
    const refusals = Array.from(
      queries,
      (query) => [query, this.budget.refusalOfBytes(query.claimant)] as const,
    );
    for (const [query, refusal] of refusals) if (refusal !== null) this.#fail(query, refusal, false);
  }

  #fail(query: WatchedQuery, error: unknown, isThrown: boolean): void {
    for (const watcher of query.watchers) {
      this.remove(watcher);
      watcher.outlet.onFailed(watcher, error, isThrown);
    }
  }

  #drop(query: WatchedQuery): void {
    this.runs.leave(query);
    this.#queries.delete(query.key);
    this.#firstRuns.delete(query);
    this.#outdated.delete(query);
    this.#reruns.forget(query);
  }

  #obstacle(): Error | null {
    const { replica, whyUnserved } = this.#parts;
    if (replica.stopped !== undefined) return new Closed(replica.stopped);
    return whyUnserved === null ? null : new ReadFailed(whyUnserved, { reason: 'isolated' });
  }

  /**
   * Stops the timeout of a watch that continues here, without waiting for its read. That read takes as long as the replica needs
   * to catch up, for example from a snapshot. A nearly full replica may be about to refuse the read, so it promises nothing.
   *
   * A new watch is accepted early only during a migration. If that hangs, the replica is stuck, and the timeout runs again. A
   * trial that hangs leaves every replica current, so a new watch that was accepted during one would never end.
   */
  #acceptEarly(watcher: Watcher): void {
    const { subscriptions, replica, standstill } = this.#parts;
    if (watcher.isAccepted || !this.#watchers.has(watcher)) return;
    if (watcher.known === null && !standstill.isMigrating) return;
    if (!subscriptions.isServing || replica.lastState?.stall.diskNearlyFull === true) return;
    watcher.isAccepted = true;
    watcher.outlet.send(watcher, ACCEPTED);
  }

  #onReplicaChanged(): void {
    const error = this.#obstacle();
    if (error !== null) this.endAll(this.#watchers, { error });
    else {
      const waiting = [...this.#watchers].filter(({ isAccepted }) => !isAccepted);
      this.#pacer.runEach(waiting, (watcher) => this.#acceptEarly(watcher));
    }
  }
}

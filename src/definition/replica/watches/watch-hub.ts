import { msgpackCodec, untrustedMsgpackCodec } from '../../../common/codec/command-codec.ts';
import { WorkSet } from '../../../common/collections/work-set.ts';
import { Closed, Overloaded, ReadFailed } from '../../../common/errors.ts';
import {
  ACCEPTED,
  encodeResult,
  keyOfCall,
  type WatchRequest,
  withoutOutcome,
} from '../../../common/watches/protocol.ts';
import type { PluginNode } from '../../../node/runtime/plugin.ts';
import { Pacer, Slices } from '../../../platform/slices.ts';
import type { DefinedHooks } from '../../internals.ts';
import { RerunSchedule } from './rerun-schedule.ts';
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

/** The most that the watches of one replica keep. A small heap lowers it (`ThreadMemory.reserveForWatches`). */
const BYTES_MAX = 256 * 2 ** 20;
/** The memory that a watcher takes besides its query's input, result and reads. */
const WATCHER_BYTES = 1000;

const calls = untrustedMsgpackCodec<unknown>();
const outcomes = msgpackCodec<unknown>();

/**
 * All watches that a node serves, to its own process and to clients. A watcher first passes a linearizable read. From then on, it
 * is sent the result of its query whenever it has a credit, and that result differs from the one that it knows.
 *
 * A query runs only on the applied state, between two entries, and that state never goes back (`Applier.readableIndex`). A result
 * that is not stale equals the result on that state, because no write has touched what the query read.
 */
export class WatchHub {
  /** The memory that the watches keep. */
  bytes = 0;
  runs = 0;
  runMs = 0;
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
    if (this.size >= subscriptions.sizeMax) {
      const why = `this replica already serves ${this.size} watches; end some, or raise subscriptionsMax`;
      throw new Overloaded('subscriptions', why);
    }
    if (!this.#reserve(WATCHER_BYTES + request.call.length)) {
      this.#reserve(-WATCHER_BYTES - request.call.length);
      throw this.#tooManyBytes();
    }
    const watcher = new Watcher(id, outlet, keyOfCall(request.call), request);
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
    this.#reserve(-WATCHER_BYTES - watcher.key.length);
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
    const query = this.#queries.get(watcher.key) ?? new WatchedQuery(watcher.key);
    this.#queries.set(query.key, query);
    query.watchers.add(watcher);
    watcher.query = query;
    return query;
  }

  #send(watcher: Watcher, query: WatchedQuery): void {
    const beganAt = this.#parts.clock.now();
    const result = query.result as Uint8Array;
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
    const { clock } = this.#parts;
    const beganAt = clock.now();
    const bytesBefore = query.memoryBytes;
    let thrown: { readonly error: unknown } | null = null;
    try {
      if (!this.#evaluate(query)) return;
    } catch (error) {
      thrown = { error };
    }
    this.runs += 1;
    this.runMs += clock.now() - beganAt;
    this.#reruns.onRun(query, beganAt, isScheduled);
    const fits = this.#reserve(query.memoryBytes - bytesBefore);
    if (thrown !== null || !fits) this.#fail(query, thrown);
    for (const watcher of query.watchers) {
      if (!watcher.hasCredit) continue;
      watcher.isOwed = true;
      this.#due.add(watcher);
    }
  }

  /** Each run decodes the input again, because a query may change it. Returns false if the run must wait for its schema. */
  #evaluate(query: WatchedQuery): boolean {
    const defined = this.#defined;
    const call = query.preparedCall ?? this.#decode(query);
    query.preparedCall = null;
    const prepared = defined.prepareQuery(call);
    if (prepared !== undefined) {
      query.isPreparing = true;
      void prepared.then(() => this.#onPrepared(query, call));
      return false;
    }
    let result = ACCEPTED;
    const run = (): void => {
      result = encodeResult(outcomes.encode(this.#parts.reads.run(call)));
    };
    const reads = defined.track(run, () => {
      query.isStale = true;
      this.#outdated.add(query);
      this.#schedule();
    });
    query.setResult(result, reads);
    return true;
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

  #fail(query: WatchedQuery, thrown: { readonly error: unknown } | null): void {
    const { error } = thrown ?? { error: this.#tooManyBytes() };
    for (const watcher of query.watchers) {
      this.remove(watcher);
      watcher.outlet.onFailed(watcher, error, thrown !== null);
    }
  }

  #drop(query: WatchedQuery): void {
    this.#reserve(-query.memoryBytes);
    query.release();
    this.#queries.delete(query.key);
    this.#firstRuns.delete(query);
    this.#outdated.delete(query);
    this.#reruns.forget(query);
  }

  /** Counts a change of the memory. Returns false if that is a growth beyond the limit. */
  #reserve(bytes: number): boolean {
    this.bytes += bytes;
    const fitsThread = this.#parts.memory?.thread?.reserveForWatches(bytes) ?? true;
    return bytes <= 0 || (fitsThread && this.bytes <= BYTES_MAX);
  }

  #tooManyBytes(): Overloaded {
    const mib = Math.ceil(this.bytes / 2 ** 20);
    return new Overloaded(
      'subscriptions',
      `the watches of this replica have no room beyond their ${mib} MiB; end some, or let their queries return less`,
    );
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

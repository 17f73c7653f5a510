import { Closed, ReadFailed } from '../../common/errors.ts';
import { RETRY_MS } from '../../common/leases/limits.ts';
import { unpinned } from '../../common/requests/pin.ts';
import { Compacted, ForeignCursor } from '../../common/subscriptions/cursor-errors.ts';
import type { Cursor, RequestOptions, Subscription } from '../../index.ts';
import { Stopwatch } from '../../platform/clock-watch.ts';
import { onAbort } from '../../platform/on-abort.ts';
import { Slices } from '../../platform/slices.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { sleep, Timer } from '../../platform/timer.ts';
import type { Connection } from '../connection.ts';
import { sortKey } from '../key-order.ts';
import { type SortedMap, sortedMap } from '../sorted-map.ts';
import type { Change } from './key-events.ts';
import { type List, Watch } from './watch.ts';

/**
 * A local copy of the keys with one prefix, which follows their changes. It always shows the store as it was at one
 * revision. Its keys include the prefix. An iteration is in key order, and stays at the revision at which it began.
 */
export interface Mirror<Value> extends ReadonlyMap<string, Value>, Disposable {
  /** The revision of the store that the map shows. */
  readonly revision: number;
  /**
   * The map reflects every write that completed more than this many milliseconds ago. In a healthy cluster, the bound
   * stays below about 1 s, or 7 s while only other keys change. It keeps growing during an outage and after `close`.
   */
  readonly staleMs: number;
  /** The error after which the mirror has not yet loaded its keys again, or null. It retries until it is closed. */
  readonly error: unknown;
  /** Stops following changes. The map keeps its last contents. Idempotent. */
  close(): void;
}

/** The answer to a linearizable read. Every write that completed before `asked` began is at or below its sequence. */
interface Probe extends Cursor {
  readonly asked: Stopwatch;
}

const PROBE_INTERVAL_MS = 1000;
const PROBE_TIMEOUT_MS = 5000;
/** The probes must reach back further than the 5 s after which a replica reports a filtered subscription's progress. */
const PROBES_KEPT = 16;
const RETRY_MAX_MS = 1000;

/**
 * The open mirrors of one coordinator. A silent watch does not show whether nothing has changed or its replica has
 * fallen behind, so the mirrors share a periodic read of the current revision, and compare their positions with it.
 */
export class Mirrors {
  readonly connection: Connection;
  readonly open = new Set<MirroredKeys<unknown>>();
  /** The latest probes, oldest first. */
  readonly probes: Probe[] = [];
  readonly #timer: Timer;

  constructor(connection: Connection) {
    this.connection = connection;
    this.#timer = new Timer(connection.clock);
    onAbort(connection.closed, () => connection.pacer.runEach([...this.open], (mirror) => mirror.close()));
  }

  /** The highest staleness among the open mirrors, or null if there are none. */
  get staleMs(): number | null {
    return this.open.size === 0 ? null : [...this.open].reduce((max, one) => Math.max(max, one.staleMs), 0);
  }

  /** Resolves once the keys are loaded. The options bound only that wait. */
  load<Value>(
    prefix: string,
    list: List<Value>,
    { timeoutMs, signal }: RequestOptions,
  ): Promise<Mirror<Value>> {
    const mirror = new MirroredKeys(this, prefix, list);
    const timer = new Timer(this.connection.clock);
    let stopListening = (): void => {};
    this.open.add(mirror);
    this.#probeLater();
    return new Promise<Mirror<Value>>((resolve, reject) => {
      const giveUp = (error: unknown): void => {
        reject(error);
        mirror.close();
      };
      stopListening = onAbort(signal, giveUp);
      const why = `the keys of the mirror were not loaded within ${timeoutMs} ms`;
      if (timeoutMs !== undefined)
        timer.start(timeoutMs, () =>
          giveUp(new ReadFailed(why, { reason: 'timed-out', cause: mirror.error })),
        );
      mirror.follow(() => resolve(mirror)).then(() => giveUp(new Closed(null, 'coordinator')), giveUp);
    }).finally(() => {
      timer.stop();
      stopListening();
    });
  }

  remove(mirror: MirroredKeys<unknown>): void {
    this.open.delete(mirror);
    if (this.open.size === 0) this.#timer.stop();
  }

  #probeLater(): void {
    if (this.open.size > 0) this.#timer.startIfIdle(PROBE_INTERVAL_MS, () => void this.#probe());
  }

  async #probe(): Promise<void> {
    const { connection } = this;
    // A subscription's cursor passes an event when the watch takes it. At the start of a timer's callback, the mirror
    // has applied every such event, unless one is waiting for its turn.
    if (!connection.turns.hasWaiting) for (const mirror of this.open) mirror.noteProgress();
    const [asked, pin] = [new Stopwatch(connection.clock), unpinned()];
    const options = {
      consistency: 'linearizable',
      timeoutMs: PROBE_TIMEOUT_MS,
      signal: connection.closed,
    } as const;
    const answer = await connection.read(['revision'], options, pin).catch(() => null);
    this.#probeLater();
    if (answer === null) return;
    const [sequence, jumpedTo] = answer;
    if (this.probes.push({ cluster: pin.clusterId ?? '', sequence, asked }) > PROBES_KEPT)
      this.probes.shift();
    connection.pacer.runEach([...this.open], (mirror) => mirror.reloadIfBefore(jumpedTo));
  }
}

type Pair<Value> = readonly [key: string, value: Value];

class MirroredKeys<Value> implements Mirror<Value> {
  revision = 0;
  error: unknown = null;
  readonly #mirrors: Mirrors;
  readonly #prefix: string;
  readonly #list: List<Value>;
  readonly #closed = new AbortController();
  #pairs = sortedMap<Pair<Value>>();
  #watch: Watch<Value> | null = null;
  /** The subscription of the current watch, once its listing is in the map. */
  #subscription: Subscription<unknown> | null = null;
  /** The map has every change up to this position, which also passes the changes of other keys. */
  #position: Cursor = { cluster: '', sequence: 0 };
  /** Began at the latest time at which the map is known to have been current. */
  #current: Stopwatch;

  constructor(mirrors: Mirrors, prefix: string, list: List<Value>) {
    this.#mirrors = mirrors;
    this.#prefix = prefix;
    this.#list = list;
    this.#current = new Stopwatch(mirrors.connection.clock);
  }

  get staleMs(): number {
    this.#confirm();
    return Math.max(0, this.#current.elapsedMs);
  }

  get size(): number {
    return this.#pairs.size;
  }

  get(key: string): Value | undefined {
    return this.#pairs.get(sortKey(String(key)))?.[1];
  }

  has(key: string): boolean {
    return this.#pairs.get(sortKey(String(key))) !== undefined;
  }

  entries(): MapIterator<[string, Value]> {
    return mapPairs(this.#pairs.clone(), ([key, value]) => [key, value]);
  }

  keys(): MapIterator<string> {
    return mapPairs(this.#pairs.clone(), ([key]) => key);
  }

  values(): MapIterator<Value> {
    return mapPairs(this.#pairs.clone(), ([, value]) => value);
  }

  forEach(visit: (value: Value, key: string, map: this) => void, self?: unknown): void {
    for (const [key, value] of this) visit.call(self, value, key, this);
  }

  [Symbol.iterator](): MapIterator<[string, Value]> {
    return this.entries();
  }

  [Symbol.for('nodejs.util.inspect.custom')](): Map<string, Value> {
    return new Map(this);
  }

  close(): void {
    this.#closed.abort();
    this.#subscription = null;
    this.#mirrors.remove(this);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Runs until the mirror is closed. Rejects if its node or client is closed, or the first load cannot succeed. */
  async follow(onLoaded: () => void): Promise<void> {
    const { connection } = this.#mirrors;
    const { signal } = this.#closed;
    for (let delayMs = RETRY_MS; !signal.aborted; delayMs = Math.min(2 * delayMs, RETRY_MAX_MS)) {
      try {
        await this.#watchOnce(() => {
          delayMs = RETRY_MS;
          onLoaded();
        });
      } catch (error) {
        if (signal.aborted) return;
        this.error = error;
        // The watch itself waits through outages.
        const mayPass = error instanceof Compacted || error instanceof ForeignCursor;
        if (error instanceof Closed || (this.revision === 0 && !mayPass)) throw error;
        connection.problems.write(`mirror ${mayPass}`, 'warn', () => [
          { err: error },
          `the mirror of ${JSON.stringify(this.#prefix)} has failed, and loads its keys again: ${messageOf(error)}`,
        ]);
      } finally {
        this.#subscription = null;
      }
      await sleep(connection.clock, delayMs, signal);
    }
  }

  noteProgress(): void {
    this.#position = this.#subscription?.cursor ?? this.#position;
    this.#confirm();
  }

  /** A jump raises the revision without an event, so the position would not reach the probes until the next write. */
  reloadIfBefore(jumpedTo: number): void {
    if (this.#subscription !== null && this.revision < jumpedTo) this.#watch?.close();
  }

  async #watchOnce(onLoaded: () => void): Promise<void> {
    const { connection } = this.#mirrors;
    const { signal } = this.#closed;
    let listed:
      | { readonly asked: Stopwatch; readonly cluster: string; readonly subscription: Subscription<unknown> }
      | undefined;
    const options = { prefix: this.#prefix, initial: true, signal };
    this.#watch = new Watch(connection, options, (listOptions, pin, subscription) => {
      listed = { asked: new Stopwatch(connection.clock), cluster: pin.clusterId ?? '', subscription };
      return this.#list(listOptions, pin, subscription);
    });
    for await (const { revision, changes } of this.#watch.revisions()) {
      if (listed === undefined) {
        // A revision has at most 10,000 changes, and no other code may run between them.
        for (const change of changes) applyChange(this.#pairs, change);
        this.revision = revision;
        continue;
      }
      // Readers keep the former contents until the new ones are complete.
      const pairs = sortedMap<Pair<Value>>();
      const slices = new Slices(connection.clock);
      for (const change of changes) {
        applyChange(pairs, change);
        if (slices.isOver()) await slices.next();
        if (signal.aborted) return;
      }
      if (this.revision > 0) connection.counts.mirrorReloads += 1;
      [this.#pairs, this.revision, this.error] = [pairs, revision, null];
      [this.#current, this.#subscription] = [listed.asked, listed.subscription];
      this.#position = { cluster: listed.cluster, sequence: revision };
      listed = undefined;
      onLoaded();
    }
  }

  #confirm(): void {
    const reached = Math.max(this.revision, this.#position.sequence);
    for (const { cluster, sequence, asked } of this.#mirrors.probes) {
      const isReached = cluster === this.#position.cluster && sequence <= reached;
      if (isReached && asked.startedAt > this.#current.startedAt) this.#current = asked;
    }
  }
}

function applyChange<Value>(pairs: SortedMap<Pair<Value>>, change: Change<Value>): void {
  if (change.type === 'put') pairs.set(sortKey(change.key), [change.key, change.value]);
  else pairs.delete(sortKey(change.key));
}

function* mapPairs<Value, Item>(
  pairs: SortedMap<Pair<Value>>,
  itemOf: (pair: Pair<Value>) => Item,
): Generator<Item, undefined> {
  for (const pair of pairs.values()) yield itemOf(pair);
}

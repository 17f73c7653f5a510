import { ReadFailed } from '../../common/errors.ts';
import { type Pin, unpinned } from '../../common/requests/pin.ts';
import { Compacted } from '../../common/subscriptions/cursor-errors.ts';
import { sharesEvents } from '../../common/subscriptions/event-decoder.ts';
import type { Delivery, ReadOptions, Subscription } from '../../index.ts';
import { onAbort } from '../../platform/on-abort.ts';
import { Slices } from '../../platform/slices.ts';
import { boundsOf, invalid, type KeySelector, type OriginOptions } from '../arguments.ts';
import { type Connection, cursorOf, isTransient, WATCHER_CLOSED, wasForeign } from '../connection.ts';
import { foreignRevision } from '../origins.ts';
import { type Bounds, KEY_STREAM, type KeyEvent } from '../protocol.ts';
import type { Listing } from '../values.ts';
import { InitialListing, type WatchedRevision } from './initial-listing.ts';
import { type Change, changesIn } from './key-events.ts';
import { WatchIterator } from './watch-iterator.ts';

export interface WatchOptions extends KeySelector, OriginOptions {
  /** The first revision to deliver, which may lie in the future. Default: the one after the current revision. */
  readonly fromRevision?: number | undefined;
  /** First delivers the existing entries as puts, and then the changes that follow them. Default: false. */
  readonly initial?: boolean | undefined;
  /** Ends the watch. The iteration then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Ends the watch with `ReadFailed`, whose reason is `timed-out`, once it has been without a replica that is current or
   * catching up for this many milliseconds. Default: it waits for as long as it takes, and meanwhile its reader has old values.
   */
  readonly timeoutMs?: number | undefined;
}

/** Lists the range for the option `initial`. `subscription` is the one that delivers the changes after the listing. */
export type List<Value> = (
  options: KeySelector & ReadOptions,
  pin: Pin,
  subscription: Subscription<unknown>,
) => Promise<Listing<Value>>;
type NextEvent = IteratorResult<Delivery<KeyEvent>, unknown>;

/**
 * The changes of a range of keys. Consume it once, with `for await`. It starts when it is created, and holds resources
 * until it fails, is closed, or the loop is left.
 *
 * The iteration throws `Compacted` if the next revision is no longer in the history, and `ForeignCursor` if another
 * cluster has replaced this one. In both cases, discard what was derived from it and watch again with `initial`.
 */
export class Watch<Value> implements AsyncIterable<Change<Value>>, Disposable {
  readonly #connection: Connection;
  readonly #bounds: Bounds;
  readonly #signal: AbortSignal | undefined;
  readonly #timeoutMs: number | undefined;
  readonly #open: AbortController;
  readonly #started: Promise<Subscription<KeyEvent>>;
  /** Set once the iteration has passed the start and the listing. */
  #subscription: Subscription<KeyEvent> | null = null;
  /** Equals `#open.signal.aborted`, which is much slower to read. */
  #isClosed = false;
  /** The revision after which the watch starts, unless it starts at the current one. */
  #after: number | undefined;
  /** The cluster that `#after` is from. */
  #pin = unpinned();
  #listing: WatchedRevision<Value> | null = null;
  #listedRevision = 0;
  /** Whether the subscription is known to have reached the revision of the listing, if there is one. */
  #isPastListing = false;
  /** The event that was requested during the listing, and is not part of it. */
  #pendingEvent: Promise<NextEvent> | null = null;

  constructor(connection: Connection, options: WatchOptions, list: List<Value>) {
    const { fromRevision, initial, signal, timeoutMs, clusterId, ...selector } = options;
    if (fromRevision !== undefined && (!Number.isSafeInteger(fromRevision) || fromRevision < 1 || initial))
      invalid('fromRevision: expected a positive integer, and not together with `initial`');
    this.#connection = connection;
    this.#bounds = boundsOf(selector);
    this.#signal = signal;
    this.#timeoutMs = timeoutMs;
    this.#after = fromRevision === undefined ? undefined : fromRevision - 1;
    // Every cluster starts empty at revision 1. A watch starts at a revision that the program was given, or after one.
    if (fromRevision !== undefined && fromRevision > 2)
      this.#pin.clusterId = connection.originOfRevision({ clusterId }, fromRevision - 1, fromRevision);
    this.#open = connection.openWatcher(signal);
    onAbort(this.#open.signal, () => {
      this.#isClosed = true;
      // This precedes the subscription's own listener, which would create an error that no reader sees.
      void this.#subscription?.return?.();
    });
    this.#started = this.#start(
      initial ? (readOptions, ...rest) => list({ ...selector, ...readOptions }, ...rest) : null,
    );
    this.#started.catch((error) => this.#open.abort({ error }));
  }

  /** Resolves once the watch is established. It then delivers every change that is proposed afterwards. */
  async ready(): Promise<void> {
    await this.#started;
  }

  [Symbol.asyncIterator](): AsyncGenerator<Change<Value>, void> {
    return this.#iterate(({ changes }) => changes);
  }

  /** Iterates over whole revisions instead. With `initial`, the first item is the listing, even if it is empty. */
  revisions(): AsyncGenerator<WatchedRevision<Value>, void> {
    return this.#iterate((revision) => [revision]);
  }

  /** Ends the iteration without an error. Idempotent. */
  close(): void {
    this.#open.abort(WATCHER_CLOSED);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #iterate<Item>(itemsOf: (revision: WatchedRevision<Value>) => readonly Item[]): AsyncGenerator<Item, void> {
    return new WatchIterator<Delivery<KeyEvent> | WatchedRevision<Value>, Item>({
      turns: this.#connection.turns,
      isClosed: () => this.#isClosed || this.#connection.isClosed,
      next: () => (this.#isPastListing ? this.#subscription?.next() : undefined) ?? this.#first(),
      itemsOf: (next) => {
        if (!('event' in next)) return itemsOf(next);
        // The subscription began before the listing, which may already reflect the event.
        return next.cursor.sequence <= this.#listedRevision ? [] : itemsOf(this.#revisionOf(next));
      },
      close: () => this.close(),
      throwIfFailed: (failure) => {
        const { aborted, reason } = this.#open.signal;
        const isOpen = !aborted && !this.#connection.isClosed;
        if (failure !== null && (isOpen || reason?.error === failure.error)) throw failure.error;
        this.#signal?.throwIfAborted();
      },
    });
  }

  async #first(): Promise<IteratorResult<Delivery<KeyEvent> | WatchedRevision<Value>, unknown>> {
    const subscription = await this.#started;
    const [listing, pending] = [this.#listing, this.#pendingEvent];
    this.#listing = null;
    if (listing !== null) return { done: false, value: listing };
    this.#subscription = subscription;
    this.#pendingEvent = null;
    try {
      const next = await (pending !== null && !this.#isClosed ? pending : subscription.next());
      this.#isPastListing = next.done === true || next.value.cursor.sequence >= this.#listedRevision;
      return next;
    } catch (error) {
      if (!(error instanceof Compacted) || error.compactedSequence > this.#listedRevision) throw error;
      // The subscription began before the listing, and has lost only events that the listing reflects.
      this.#isPastListing = true;
      this.#subscription = this.#subscribe();
      return this.#subscription.next();
    }
  }

  #subscribe(): Subscription<KeyEvent> {
    const after = this.#after;
    const [from, to] = this.#bounds;
    const options = {
      after: after === undefined ? undefined : cursorOf(this.#pin, after),
      keys: to === null ? { from } : { from, to },
      signal: this.#open.signal,
      timeoutMs: this.#timeoutMs,
      [sharesEvents]: true,
    };
    return this.#connection.cluster.subscribe<KeyEvent>(KEY_STREAM, options);
  }

  async #start(list: List<Value> | null): Promise<Subscription<KeyEvent>> {
    const { signal } = this.#open;
    const timeoutMs = this.#timeoutMs;
    const options = { signal, consistency: 'linearizable', timeoutMs } as const;
    const after = this.#after;
    if (after !== undefined) await this.#throughOutages(() => this.#checkStart(after, options), timeoutMs);
    const subscription = this.#subscribe();
    const { cluster } = await subscription.ready();
    if (list === null) return subscription;
    this.#pin = { clusterId: cluster };
    const listing = this.#throughOutages(() =>
      list({ signal, consistency: 'linearizable' }, this.#pin, subscription),
    );
    this.#listing = await this.#merge(listing, subscription);
    this.#after = this.#listedRevision = this.#listing.revision;
    return subscription;
  }

  /** Consumes the subscription until the listing is complete, and leaves its next event to the iteration. */
  async #merge(
    listing: Promise<Listing<Value>>,
    subscription: Subscription<KeyEvent>,
  ): Promise<WatchedRevision<Value>> {
    const { clock, turns } = this.#connection;
    const initial = new InitialListing<Value>();
    let isListed = false;
    const collect = async (): Promise<never> => {
      for (;;) {
        this.#pendingEvent = subscription.next();
        const next = await this.#pendingEvent;
        if (!turns.admit()) await new Promise<void>((resume) => turns.wait(resume));
        if (isListed || next.done === true) return new Promise(() => {});
        initial.add(this.#revisionOf(next.value));
      }
    };
    // `collect` stays pending until the next event, and would keep the result of the race alive for that long.
    await Promise.race([listing.then(() => {}), collect()]);
    isListed = true;
    return new Slices(clock).run(initial.merge(await listing));
  }

  /** Repeats a step of the start until the cluster answers. An established subscription waits in the same way. */
  async #throughOutages<Result>(
    step: () => Promise<Result>,
    timeoutMs = Number.POSITIVE_INFINITY,
  ): Promise<Result> {
    const { signal } = this.#open;
    const { clock } = this.#connection;
    for (const deadline = clock.now() + timeoutMs; ; await this.#connection.pause(signal)) {
      try {
        return await step();
      } catch (cause) {
        if (wasForeign(cause)) throw foreignRevision(this.#after ?? 0, this.#pin.clusterId);
        if (signal.aborted || cause instanceof Compacted || !isTransient(cause)) throw cause;
        const why = `the watch could not start within ${timeoutMs} ms: ${(cause as Error).message}`;
        if (clock.now() >= deadline) throw new ReadFailed(why, { reason: 'timed-out', cause });
      }
    }
  }

  async #checkStart(after: number, options: ReadOptions): Promise<void> {
    const [revision, jumpedTo] = await this.#connection.read(['revision'], options, this.#pin);
    this.#refuseIfBefore(jumpedTo);
    if (after <= revision) return;
    // In a restored cluster, a read can precede the jump, but a command cannot.
    await this.#connection.propose(['transaction', [], [], []], options, this.#pin);
    this.#refuseIfBefore((await this.#connection.read(['revision'], options, this.#pin))[1]);
  }

  /** A revision from before a jump may come from the former cluster, whose later changes a restore has undone. */
  #refuseIfBefore(jumpedTo: number): void {
    if (this.#after !== undefined && this.#after < jumpedTo) throw new Compacted(this.#after, jumpedTo);
  }

  #revisionOf({ event, cursor }: Delivery<KeyEvent>): WatchedRevision<Value> {
    this.#refuseIfBefore(event[0]);
    const revision = cursor.sequence;
    const changes = changesIn<Value>(event, this.#bounds, revision);
    const { origins } = this.#connection;
    for (const change of changes) {
      if (change.type === 'put') origins.noteEntry(change, cursor.cluster);
      else origins.note(revision, cursor.cluster);
    }
    return { revision, changes };
  }
}

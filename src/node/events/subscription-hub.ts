import { Closed, InvalidOptions, Overloaded, ReadFailed } from '../../common/errors.ts';
import type { SubscriptionRequest } from '../../common/subscriptions/buffered-subscription.ts';
import { Compacted } from '../../common/subscriptions/cursor-errors.ts';
import { describeStarting, describeStuck } from '../../common/subscriptions/describe-unserved.ts';
import { ReaderTurns } from '../../common/subscriptions/reader-turns.ts';
import { CallerHoldings, overShareText } from '../../platform/caller-holdings.ts';
import type { Clock } from '../../platform/clock.ts';
import { Pacer, SLICE_MS, Slices } from '../../platform/slices.ts';
import type { ReplicaHandle } from '../base/replica-handle.ts';
import { whyNoLeader } from '../base/why-no-leader.ts';
import { catchUp } from './catch-up.ts';
import type { EventHistory } from './event-history.ts';
import { type FeedOwner, StreamFeed } from './stream-feed.ts';
import { type Outlet, Subscriber } from './subscriber.ts';

/** The default limit on the subscriptions that one node serves. */
const SUBSCRIPTIONS_MAX = 65_536;

export interface HubParts {
  readonly clock: Clock;
  readonly replica: Pick<ReplicaHandle, 'stopped' | 'isClosing' | 'leader' | 'running' | 'lastState'>;
  readonly reads: { barrier(signal: AbortSignal, timeoutMs?: number): Promise<unknown> };
  readonly whyUnserved: string | null;
  readonly standstill: { readonly isStuck: boolean; readonly isMigrating: boolean };
  readonly timed: { readonly events: { history(stream: string): EventHistory | null } };
}

/**
 * All subscriptions that a node serves, to its own process and to clients. Events reach the outlets once per
 * event-loop turn, after the responses of that turn. Catching up, reporting progress and delivering run in slices.
 */
export class SubscriptionHub {
  readonly parts: HubParts;
  /** Paces the readers in this process. */
  readonly turns: ReaderTurns;
  /** The number of events that were handed to readers, counted once per subscription. */
  delivered = 0;
  /** The number of subscriptions that failed with `Compacted`. */
  compactions = 0;
  /** Called when the replica becomes stuck or recovers, before the listeners. */
  onStandstill: ((isStuck: boolean) => void) | null = null;
  readonly sizeMax: number;
  /** The value cancels the read that finds the starting position, and is null once the subscriber has started. */
  readonly #subscribers = new Map<Subscriber, AbortController | null>();
  readonly #feeds = new Map<EventHistory, StreamFeed>();
  readonly #toVisit = new Set<Subscriber>();
  /** The round of visits in progress. */
  #visits: Generator<void> | null = null;
  readonly #slices: Slices;
  /** Paces what happens to all subscribers at once. */
  readonly #pacer: Pacer;
  /** Counts the subscribers, except those that are waiting for their removal. */
  readonly #open = new CallerHoldings();
  readonly #toDeliver = new Map<Outlet, Subscriber[]>();
  readonly #listeners = new Set<() => void>();
  #hasLeader = false;
  #isStuck = false;
  #isMigrating = false;
  #clusterId: string | null = null;
  #isFlushDue = false;

  constructor(parts: HubParts, subscriptionsMax = SUBSCRIPTIONS_MAX) {
    this.parts = parts;
    this.turns = new ReaderTurns(parts.clock);
    this.#slices = new Slices(parts.clock);
    this.#pacer = new Pacer(parts.clock);
    this.sizeMax = subscriptionsMax;
  }

  get size(): number {
    return this.#open.used;
  }

  /** The number of subscriptions that wait for credit or are catching up. */
  get behind(): number {
    let count = 0;
    for (const [{ isBehind }, starting] of this.#subscribers) if (isBehind && starting === null) count += 1;
    return count;
  }

  get isCutOff(): boolean {
    return this.parts.replica.leader === null;
  }

  /** Whether the replica follows the cluster. While it does not, the timeouts of its subscriptions and watches run. */
  get isServing(): boolean {
    return this.parts.replica.leader !== null && !this.parts.standstill.isStuck;
  }

  whyUnserved(): string {
    const { replica, standstill } = this.parts;
    if (replica.leader === null) return whyNoLeader(replica);
    if (standstill.isStuck) return describeStuck('this replica');
    const agreement = replica.running?.agreement;
    if (agreement?.isTrying || agreement?.notices?.isObeying)
      return 'the leader is trying a migration, and reads wait for that';
    return standstill.isMigrating
      ? 'this replica is applying a migration, and reads wait for that'
      : describeStarting('this replica');
  }

  /**
   * Calls `listener` whenever the replica gains or loses a known leader, becomes stuck or recovers, begins or ends a definition's
   * migration, changes its cluster id, or stops. With many listeners, the call may come some turns later.
   */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Must be called whenever the replica's leader, cluster id, standstill or isolation may have changed, and when it stops. */
  update(): void {
    const { leader, lastState, stopped } = this.parts.replica;
    const clusterId = lastState?.clusterId ?? null;
    const { isStuck, isMigrating } = this.parts.standstill;
    const error = stopped === undefined ? this.#isolation() : new Closed(stopped);
    if (error !== null) this.endAll(this.#subscribers.keys(), error);
    else if (
      (leader !== null) === this.#hasLeader &&
      clusterId === this.#clusterId &&
      isStuck === this.#isStuck &&
      isMigrating === this.#isMigrating
    )
      return;
    if (isStuck !== this.#isStuck) this.onStandstill?.(isStuck);
    this.#isStuck = isStuck;
    this.#isMigrating = isMigrating;
    this.#hasLeader = leader !== null;
    this.#clusterId = clusterId;
    this.#pacer.runEach([...this.#listeners], (listener) => this.#listeners.has(listener) && listener());
  }

  /** Stops the events of open subscribers now. Then fails them, or removes them if `error` is null, a few per turn. */
  endAll(subscribers: Iterable<Subscriber>, error: Error | null): void {
    const ending = [...subscribers].filter(({ isEnding }) => !isEnding);
    for (const subscriber of ending) {
      subscriber.isEnding = true;
      if (this.#subscribers.has(subscriber)) this.#open.add(subscriber.outlet.caller, -1);
    }
    this.#pacer.runEach(ending, (one) => (error === null ? this.remove(one) : this.fail(one, error)));
  }

  /** Returns a promise if subscribers are still waiting for their removal. */
  whenEnded(): Promise<void> | undefined {
    return this.#pacer.afterBacklog();
  }

  /**
   * Registers a subscriber, which `start` must follow. It counts against the limit until it is removed or fails.
   *
   * @throws Closed, ReadFailed, InvalidOptions or Overloaded.
   */
  add(id: number, outlet: Outlet, request: SubscriptionRequest): Subscriber {
    const { replica, timed } = this.parts;
    if (replica.stopped !== undefined || replica.isClosing) throw new Closed(replica.stopped ?? null);
    const isolation = this.#isolation();
    if (isolation !== null) throw isolation;
    const history = timed.events.history(request.stream);
    if (history === null) {
      const name = JSON.stringify(request.stream);
      throw new InvalidOptions([
        `stream: the state machine declares no stream ${name} in its \`events\` hook`,
      ]);
    }
    const isFull = this.size >= this.sizeMax;
    if (isFull || this.#open.isOverShare(outlet.caller, this.sizeMax)) {
      const why = isFull
        ? `this replica already serves ${this.size} subscriptions`
        : overShareText(outlet.caller, 'subscriptions');
      throw new Overloaded('subscriptions', `${why}; close some, or raise subscriptionsMax`);
    }
    this.#open.add(outlet.caller, 1);
    const subscriber = new Subscriber(id, outlet, history, request);
    this.#subscribers.set(subscriber, null);
    return subscriber;
  }

  /** Starts to serve the events after a sequence or, if it is null, those that follow a linearizable read. */
  start(subscriber: Subscriber, after: number | null): void {
    if (after === null) {
      this.afterRead(subscriber, () => this.start(subscriber, subscriber.history.lastSequence));
      return;
    }
    const { history } = subscriber;
    subscriber.start(after);
    if (this.#failIfCompacted(subscriber)) return;
    const feed = this.#feeds.get(history) ?? new StreamFeed(history, this.parts.clock, this.#feedOwner);
    this.#feeds.set(history, feed);
    feed.add(subscriber);
    this.#list(subscriber);
    if (subscriber.canCatchUp) this.#visitLater(subscriber);
  }

  /** Calls `then` after a linearizable read, unless the subscriber has ended by then. */
  afterRead(subscriber: Subscriber, then: () => void): void {
    const controller = new AbortController();
    this.#subscribers.set(subscriber, controller);
    this.parts.reads.barrier(controller.signal).then(
      () => {
        if (!this.#subscribers.has(subscriber)) return;
        this.#subscribers.set(subscriber, null);
        then();
      },
      (error: unknown) => this.fail(subscriber, error),
    );
  }

  grant(subscriber: Subscriber, credit: number): void {
    subscriber.grant(credit);
    if (subscriber.canCatchUp && this.#subscribers.get(subscriber) === null) this.#visitLater(subscriber);
  }

  /** Releases a subscriber. Returns false if it had already ended. */
  remove(subscriber: Subscriber): boolean {
    const starting = this.#subscribers.get(subscriber);
    if (!this.#subscribers.delete(subscriber)) return false;
    if (!subscriber.isEnding) this.#open.add(subscriber.outlet.caller, -1);
    starting?.abort();
    this.#toVisit.delete(subscriber);
    const feed = this.#feeds.get(subscriber.history);
    feed?.delete(subscriber);
    if (feed?.isEmpty === true) {
      feed.close();
      this.#feeds.delete(subscriber.history);
    }
    return true;
  }

  fail(subscriber: Subscriber, error: unknown): void {
    if (this.remove(subscriber)) subscriber.outlet.onFailed(subscriber, error);
  }

  readonly #feedOwner: FeedOwner = {
    onPending: (subscriber) => this.#list(subscriber),
    onNeedsVisit: (subscriber) => this.#visitLater(subscriber),
  };

  #isolation(): ReadFailed | null {
    const isolation = this.parts.whyUnserved;
    return isolation === null ? null : new ReadFailed(isolation, { reason: 'isolated' });
  }

  #failIfCompacted(subscriber: Subscriber): boolean {
    if (!subscriber.isCompacted) return false;
    this.compactions += 1;
    this.fail(subscriber, new Compacted(subscriber.cursor, subscriber.history.compactedSequence));
    return true;
  }

  #list(subscriber: Subscriber): void {
    if (subscriber.isListed) return;
    subscriber.isListed = true;
    const listed = this.#toDeliver.get(subscriber.outlet);
    if (listed === undefined) this.#toDeliver.set(subscriber.outlet, [subscriber]);
    else listed.push(subscriber);
    this.#flushLater();
  }

  #visitLater(subscriber: Subscriber): void {
    this.#toVisit.add(subscriber);
    this.#flushLater();
  }

  #flushLater(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.parts.clock.endOfTurn(this.#flush);
  }

  /** Visits and deliveries each get half a slice, so that neither can starve the other. */
  readonly #flush = (): void => {
    const slices = this.#slices;
    if (this.#toVisit.size > 0) this.#visits ??= this.#visitAll();
    slices.begin(SLICE_MS / 2);
    while (this.#visits !== null) {
      if (this.#visits.next().done === true) this.#visits = null;
      else if (slices.isOver()) break;
    }
    slices.begin(SLICE_MS / 2);
    for (const [outlet, listed] of this.#toDeliver) {
      this.#toDeliver.delete(outlet);
      for (const subscriber of listed) subscriber.isListed = false;
      outlet.deliver(listed.filter((subscriber) => this.#subscribers.has(subscriber)));
      if (slices.isOver()) break;
    }
    this.#isFlushDue = this.#visits !== null || this.#toVisit.size > 0 || this.#toDeliver.size > 0;
    if (this.#isFlushDue) slices.later(this.#flush);
  };

  /** Visits the subscribers that are waiting now. One that is still behind afterwards waits for the next round. */
  *#visitAll(): Generator<void> {
    const byHistory = new Map<EventHistory, Subscriber[]>();
    for (const subscriber of this.#toVisit) {
      if (!byHistory.get(subscriber.history)?.push(subscriber))
        byHistory.set(subscriber.history, [subscriber]);
    }
    this.#toVisit.clear();
    const list = (subscriber: Subscriber): void => this.#list(subscriber);
    for (const [history, subscribers] of byHistory) {
      const behind = subscribers.filter((subscriber) => subscriber.canCatchUp && !subscriber.isCompacted);
      if (behind.length > 0) yield* catchUp(history, behind, list);
      for (const subscriber of subscribers) {
        if (!this.#subscribers.has(subscriber) || this.#failIfCompacted(subscriber)) continue;
        if (subscriber.hasShipment) list(subscriber);
        if (subscriber.canCatchUp) this.#toVisit.add(subscriber);
        yield;
      }
    }
  }
}

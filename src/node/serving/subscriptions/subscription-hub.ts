import { Closed, InvalidOptions, Overloaded, ReadFailed } from '../../../common/errors.ts';
import type { SubscriptionRequest } from '../../../common/subscriptions/buffered-subscription.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { ReadQueue } from '../../requests/read-queue.ts';
import type { Replica } from '../../runtime/replica.ts';
import type { EventHistory } from '../../state/events/event-history.ts';
import { type FeedOwner, StreamFeed } from './stream-feed.ts';
import { type Outlet, Subscriber } from './subscriber.ts';

/** The default limit on the subscriptions that one node serves. */
export const SUBSCRIPTIONS_MAX = 65_536;

export interface HubParts {
  readonly clock: Clock;
  readonly replica: Pick<Replica, 'stopped' | 'isClosing' | 'leader' | 'running' | 'lastState'>;
  readonly reads: Pick<ReadQueue<unknown, unknown>, 'barrier'>;
  readonly consistency: { readonly isolation: string | null };
  readonly timed: { readonly events: { history(stream: string): EventHistory | null } };
}

/**
 * All subscriptions that a node serves, to its own process and to clients. Events reach the outlets once per
 * event-loop turn, after the responses of that turn. Work that can wait, which is catching up and reporting progress,
 * is spread over several turns.
 */
export class SubscriptionHub {
  readonly parts: HubParts;
  /** The number of events that were handed to readers, counted once per subscription. */
  delivered = 0;
  /** The number of subscriptions that failed with `Compacted`. */
  compactions = 0;
  readonly #subscriptionsMax: number;
  /** The value cancels the read that finds the starting position, and is null once the subscriber has started. */
  readonly #subscribers = new Map<Subscriber, AbortController | null>();
  readonly #feeds = new Map<EventHistory, StreamFeed>();
  readonly #toVisit = new Set<Subscriber>();
  #toDeliver = new Map<Outlet, Subscriber[]>();
  readonly #listeners = new Set<() => void>();
  #hasLeader = false;
  #clusterId: string | null = null;
  #isFlushDue = false;

  constructor(parts: HubParts, subscriptionsMax = SUBSCRIPTIONS_MAX) {
    this.parts = parts;
    this.#subscriptionsMax = subscriptionsMax;
  }

  get size(): number {
    return this.#subscribers.size;
  }

  /** The number of subscriptions that wait for credit or are catching up. */
  get behind(): number {
    let count = 0;
    for (const [{ isBehind }, starting] of this.#subscribers) if (isBehind && starting === null) count += 1;
    return count;
  }

  /** Calls `listener` whenever the replica gains or loses a known leader, changes its cluster id, or stops. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Must be called whenever the replica's leader, cluster id or isolation may have changed, and when it stops. */
  update(): void {
    const { leader, lastState, stopped } = this.parts.replica;
    const clusterId = lastState?.clusterId ?? null;
    const error = stopped === undefined ? this.#isolation() : new Closed(stopped);
    if (error !== null) for (const subscriber of [...this.#subscribers.keys()]) this.fail(subscriber, error);
    else if ((leader !== null) === this.#hasLeader && clusterId === this.#clusterId) return;
    this.#hasLeader = leader !== null;
    this.#clusterId = clusterId;
    for (const listener of [...this.#listeners]) listener();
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
    if (this.size >= this.#subscriptionsMax) {
      const why = `this replica already serves ${this.size} subscriptions; close some, or raise subscriptionsMax`;
      throw new Overloaded('subscriptions', why);
    }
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
    const { isolation } = this.parts.consistency;
    return isolation === null ? null : new ReadFailed(isolation, { reason: 'isolated' });
  }

  #failIfCompacted(subscriber: Subscriber): boolean {
    const { compacted } = subscriber;
    if (compacted === null) return false;
    this.compactions += 1;
    this.fail(subscriber, compacted);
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

  readonly #flush = (): void => {
    this.#visitSome();
    this.#isFlushDue = false;
    const toDeliver = this.#toDeliver;
    this.#toDeliver = new Map();
    for (const [outlet, listed] of toDeliver) {
      for (const subscriber of listed) subscriber.isListed = false;
      outlet.deliver(listed.filter((subscriber) => this.#subscribers.has(subscriber)));
    }
    if (this.#toVisit.size > 0) this.#flushLater();
  };

  /** Visits subscribers in turn. One that is still behind goes to the end of the queue. */
  #visitSome(): void {
    let work = 0;
    for (const subscriber of this.#toVisit) {
      if (work >= TURN_WORK_MAX) return;
      this.#toVisit.delete(subscriber);
      work += VISIT_WORK;
      if (this.#failIfCompacted(subscriber)) continue;
      work += subscriber.catchUp(VISIT_EVENTS_MAX);
      if (subscriber.hasShipment) this.#list(subscriber);
      if (subscriber.canCatchUp) this.#toVisit.add(subscriber);
    }
  }
}

/** Work is counted in scanned events. A visit also costs a fixed amount, because it can lead to a message. */
const TURN_WORK_MAX = 8192;
const VISIT_WORK = 128;
const VISIT_EVENTS_MAX = 1024;

import type { SubscriptionRequest } from '../../common/subscriptions/buffered-subscription.ts';
import { CREDIT_MAX, costOf } from '../../common/subscriptions/credit.ts';
import type { EventHistory, StoredEvent } from './event-history.ts';
import { type SortedRange, sortedRange } from './range-index.ts';

/** The way to a subscriber's reader: a client's connection, or a subscription in this process. */
export interface Outlet {
  /** The name in the client's credential, if it has one. */
  readonly caller?: string | undefined;
  /** Called at the end of an event-loop turn, with the subscribers that have something to `take`. */
  deliver(subscribers: readonly Subscriber[]): void;
  /** Called after the replica has removed the subscriber, unless its reader asked for that. */
  onFailed(subscriber: Subscriber, error: unknown): void;
}

/** Events for a reader, and the sequence up to which the reader then lacks no matching event. */
export interface Shipment {
  readonly events: readonly StoredEvent[];
  readonly sequence: number;
}

/**
 * The replica's end of a subscription: a cursor into one stream's history, and the reader's credit.
 *
 * A subscriber that is *current* is offered each matching event as it is appended, and other events cost it nothing.
 * It falls *behind* when it has no credit for an event, and later catches up from the history.
 *
 * Progress is reported only by `take`, together with the events, so it can never overtake one.
 */
export class Subscriber {
  /** The outlet's name for this subscriber. */
  readonly id: number;
  readonly outlet: Outlet;
  readonly range: SortedRange | null;
  readonly history: EventHistory;
  /** Whether the subscriber is listed for its outlet's next `deliver`. */
  isListed = false;
  /** Whether the subscriber is waiting for its removal. It gets no more events. */
  isEnding = false;
  #credit: number;
  /** Every matching event up to this sequence is pending or was taken. */
  #cursor = 0;
  #isBehind = true;
  #pending: StoredEvent[] = [];
  /** The starting position, until it is taken. */
  #start: number | null = null;
  /** The sequence of the last shipment. */
  #reported = 0;

  constructor(id: number, outlet: Outlet, history: EventHistory, { keys, credit }: SubscriptionRequest) {
    this.id = id;
    this.outlet = outlet;
    this.history = history;
    this.range = keys === null ? null : sortedRange(keys);
    this.#credit = Math.min(credit, CREDIT_MAX);
  }

  get cursor(): number {
    return this.#cursor;
  }

  get isBehind(): boolean {
    return this.#isBehind;
  }

  get canCatchUp(): boolean {
    return this.#isBehind && this.#credit > 0;
  }

  get hasShipment(): boolean {
    if (this.isEnding) return false;
    return this.#start !== null || this.#pending.length > 0 || this.#position > this.#reported;
  }

  /** The next event that `take` would return. */
  get nextEvent(): StoredEvent | undefined {
    return this.#start === null ? this.#pending[0] : undefined;
  }

  /** Whether the history no longer reaches back to the cursor. */
  get isCompacted(): boolean {
    return this.#isBehind && this.#cursor < this.history.compactedSequence;
  }

  start(after: number): void {
    this.#start = after;
    this.#cursor = after;
    this.#isBehind = after < this.history.lastSequence;
  }

  grant(credit: number): void {
    this.#credit = Math.min(this.#credit + credit, CREDIT_MAX);
  }

  /**
   * Offers a matching event that was just appended, and returns whether it is now pending. The cursor hides an event
   * that precedes a starting position in the future, or that is being replayed.
   *
   * @param previous - The sequence of the event before it.
   */
  offer(event: StoredEvent, previous: number): boolean {
    if (this.#isBehind || event.sequence <= this.#cursor) return false;
    if (this.#credit <= 0) {
      this.fallBehind(previous);
      return false;
    }
    this.#add(event);
    return true;
  }

  /** @param offered - The sequence up to which a current subscriber has been offered every matching event. */
  fallBehind(offered: number): void {
    if (this.#isBehind) return;
    this.#isBehind = true;
    this.#cursor = Math.max(this.#cursor, offered);
  }

  /**
   * Offers a matching event of the history to a subscriber that is behind. Returns false if it has no credit for it.
   *
   * @param previous - The sequence up to which every matching event has been offered.
   */
  replay(event: StoredEvent, previous: number): boolean {
    if (event.sequence <= this.#cursor) return true;
    const hasCredit = this.#credit > 0;
    if (hasCredit) this.#add(event);
    else this.#cursor = Math.max(this.#cursor, previous);
    return hasCredit;
  }

  /** Ends a replay that has offered every matching event up to `sequence`. */
  skipTo(sequence: number): void {
    this.#cursor = Math.max(this.#cursor, sequence);
    this.#isBehind = this.#cursor < this.history.lastSequence;
  }

  /**
   * Removes pending events, in order. The first shipment has no events, and reports the starting position.
   *
   * @param fits - Called for one event after another, until it returns false. Default: all events fit.
   */
  take(fits?: (event: StoredEvent) => boolean): Shipment {
    let events: StoredEvent[] = [];
    const firstLeft =
      this.#start !== null || fits === undefined ? -1 : this.#pending.findIndex((event) => !fits(event));
    if (this.#start !== null) {
      this.#reported = this.#start;
      this.#start = null;
    } else if (firstLeft === -1) {
      events = this.#pending;
      this.#pending = [];
      this.#reported = Math.max(this.#reported, this.#position);
    } else {
      events = this.#pending.splice(0, firstLeft);
      this.#reported = events.at(-1)?.sequence ?? this.#reported;
    }
    return { events, sequence: this.#reported };
  }

  get #position(): number {
    return this.#isBehind ? this.#cursor : Math.max(this.#cursor, this.history.lastSequence);
  }

  #add(event: StoredEvent): void {
    // A first `push` would reserve room for 17 events, and most shipments have one.
    if (this.#pending.length === 0) this.#pending = [event];
    else this.#pending.push(event);
    this.#credit -= costOf(event);
    this.#cursor = event.sequence;
  }
}

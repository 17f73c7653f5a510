import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { EventHistory } from './event-history.ts';
import { type RangeEntry, RangeIndex, type SortedRange } from './range-index.ts';
import type { Subscriber } from './subscriber.ts';

export interface FeedOwner {
  /** Called when a subscriber has new pending events. */
  onPending(subscriber: Subscriber): void;
  /** Called when a subscriber should catch up, fail with `Compacted` or report its progress. */
  onNeedsVisit(subscriber: Subscriber): void;
}

/**
 * Offers each new event of one stream to the subscribers whose keys it matches. It does so while the entry is being
 * applied, so that a burst of entries cannot push an event out of the history before current subscribers have it.
 */
export class StreamFeed {
  readonly #history: EventHistory;
  readonly #owner: FeedOwner;
  readonly #stopListening: () => void;
  readonly #unfiltered = new Set<Subscriber>();
  /** Subscribers with equal ranges share an entry of the index, so an event is compared with each range once. */
  readonly #filtered = new Map<string, RangeEntry<Set<Subscriber>>>();
  readonly #index = new RangeIndex<Set<Subscriber>>();
  /** The sequence of the last event that was offered. */
  #offered: number;
  /** The events that were appended since all subscribers were last visited. */
  readonly #unreported = { events: 0, bytes: 0 };
  readonly #progressTimer: Timer;

  constructor(history: EventHistory, clock: Clock, owner: FeedOwner) {
    this.#progressTimer = new Timer(clock);
    this.#history = history;
    this.#owner = owner;
    this.#offered = history.lastSequence;
    this.#stopListening = history.listen((change) =>
      change === 'appended' ? this.#onAppended() : this.#onRestored(),
    );
  }

  get isEmpty(): boolean {
    return this.#unfiltered.size === 0 && this.#filtered.size === 0;
  }

  add(subscriber: Subscriber): void {
    const { range } = subscriber;
    if (range === null) this.#unfiltered.add(subscriber);
    else {
      const name = nameOf(range);
      const entry = this.#filtered.getOrInsertComputed(name, () => this.#index.add(range, new Set()));
      entry.value.add(subscriber);
    }
  }

  delete(subscriber: Subscriber): void {
    this.#unfiltered.delete(subscriber);
    const entry = subscriber.range && this.#filtered.get(nameOf(subscriber.range));
    if (!entry?.value.delete(subscriber) || entry.value.size > 0) return;
    this.#index.delete(entry);
    this.#filtered.delete(nameOf(entry));
  }

  close(): void {
    this.#stopListening();
    this.#progressTimer.stop();
  }

  #onAppended(): void {
    const previous = this.#offered;
    this.#offered = this.#history.lastSequence;
    const event = this.#history.after(this.#offered - 1, 1)?.[0];
    if (event === undefined) return;
    const offer = (subscribers: ReadonlySet<Subscriber>): void => {
      for (const subscriber of subscribers)
        if (subscriber.offer(event, previous)) this.#owner.onPending(subscriber);
    };
    offer(this.#unfiltered);
    this.#index.forEachContaining(event.keys, offer);
    let bytes = event.bytes.length;
    for (const key of event.keys) bytes += key.length;
    this.#planProgress(bytes);
  }

  /** A snapshot can skip events or, after a repair, rewind them, so every subscriber continues from its cursor. */
  #onRestored(): void {
    for (const subscriber of this.#subscribers()) subscriber.fallBehind(this.#offered);
    this.#offered = this.#history.lastSequence;
    this.#visitAll();
  }

  /**
   * A filtered reader may get no event for a long time. Its cursor must stay within the history all the same, or it
   * could not continue on another replica. An idle stream has no timer.
   */
  #planProgress(bytes: number): void {
    const { historyEvents, historyBytes } = this.#history.limits;
    const unreported = this.#unreported;
    unreported.events += 1;
    unreported.bytes += bytes;
    if (
      unreported.events >= historyEvents * PROGRESS_SHARE ||
      unreported.bytes >= historyBytes * PROGRESS_SHARE
    )
      this.#visitAll();
    else this.#progressTimer.startIfIdle(PROGRESS_MS, () => this.#visitAll());
  }

  #visitAll(): void {
    this.#progressTimer.stop();
    this.#unreported.events = 0;
    this.#unreported.bytes = 0;
    for (const subscriber of this.#subscribers()) this.#owner.onNeedsVisit(subscriber);
  }

  *#subscribers(): Generator<Subscriber> {
    yield* this.#unfiltered;
    for (const { value } of this.#filtered.values()) yield* value;
  }
}

const nameOf = ({ from, to }: SortedRange): string => JSON.stringify([from, to]);

/** Progress is reported once this share of the history is new, or `PROGRESS_MS` after an event. */
const PROGRESS_SHARE = 1 / 4;
const PROGRESS_MS = 5000;

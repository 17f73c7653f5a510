import { logMemory } from '../../common/codec/log-memory.ts';

/** An event as the history stores it. It is never modified. */
export interface StoredEvent {
  readonly sequence: number;
  /** The keys by which subscribers can filter. */
  readonly keys: readonly string[];
  /** The event, encoded with the default codec. */
  readonly bytes: Uint8Array;
}

export interface HistoryLimits {
  readonly historyEvents: number;
  readonly historyBytes: number;
}

export const defaultHistoryLimits: HistoryLimits = { historyEvents: 10_000, historyBytes: 16 * 1024 * 1024 };

/** The replicated state of one stream. */
export interface HistoryContent {
  readonly limits: HistoryLimits;
  readonly compactedSequence: number;
  readonly events: readonly StoredEvent[];
}

/** `restored` means that a snapshot replaced the history, so a reader's cursor may now be below it. */
export type HistoryListener = (change: 'appended' | 'restored') => void;

/**
 * The most recent events of one stream. Only the log and snapshots change it, so it is equal on all replicas at
 * equal indexes. Sequences increase, but may skip numbers. The object lives as long as the node does.
 */
export class EventHistory {
  /** Allocates the bytes of this stream's events. A quiet stream's events outlive those of a busy one. */
  readonly allocate = logMemory(() => this.#dropped);
  #dropped = 0;
  #limits = defaultHistoryLimits;
  /** The retained events start at `#start`. Earlier slots are empty, and are removed in bulk. */
  #events: (StoredEvent | undefined)[] = [];
  #start = 0;
  #bytes = 0;
  #compactedSequence = 0;
  readonly #listeners = new Set<HistoryListener>();

  /** The sequence of the oldest retained event, or 0 if nothing was emitted. */
  get firstSequence(): number {
    return this.#events[this.#start]?.sequence ?? 0;
  }

  /** The sequence of the newest event, or 0 if nothing was emitted. */
  get lastSequence(): number {
    return this.#events[this.#events.length - 1]?.sequence ?? 0;
  }

  /** The sequence of the newest discarded event, or 0. A reader whose cursor is below it has missed events. */
  get compactedSequence(): number {
    return this.#compactedSequence;
  }

  get size(): number {
    return this.#events.length - this.#start;
  }

  /** The size of the retained events and their keys. */
  get bytes(): number {
    return this.#bytes;
  }

  get limits(): HistoryLimits {
    return this.#limits;
  }

  /** Returns the first `countMax` events after `sequence`, or null if one of them was discarded. */
  after(sequence: number, countMax = Number.POSITIVE_INFINITY): StoredEvent[] | null {
    if (sequence < this.#compactedSequence) return null;
    let low = this.#start;
    let high = this.#events.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#events[middle] as StoredEvent).sequence <= sequence) low = middle + 1;
      else high = middle;
    }
    return this.#events.slice(low, low + countMax) as StoredEvent[];
  }

  /**
   * Calls `listener` after each change. It runs while an entry is being applied, so it must not throw, and should
   * only schedule its work.
   *
   * @returns a function that removes the listener.
   */
  listen(listener: HistoryListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Appends an event whose sequence is above `lastSequence`.
   *
   * @param onDiscarded - Called for each old event that no longer fits the limits.
   */
  append(event: StoredEvent, onDiscarded?: (event: StoredEvent) => void): void {
    this.#events.push(event);
    this.#bytes += bytesOf(event);
    this.#trim(onDiscarded);
    for (const listener of this.#listeners) listener('appended');
  }

  /** Records that an event was allocated, but will not be appended because its command has failed. */
  noteDropped(): void {
    this.#dropped += 1;
  }

  setLimits(limits: HistoryLimits, onDiscarded?: (event: StoredEvent) => void): void {
    this.#limits = limits;
    this.#trim(onDiscarded);
  }

  /** Returns a copy that later changes do not affect. */
  content(): HistoryContent {
    const events = this.#events.slice(this.#start) as StoredEvent[];
    return { limits: this.#limits, compactedSequence: this.#compactedSequence, events };
  }

  /** @param bytes - The size of the events, if the caller has already added it up in slices. */
  restore(
    { limits, compactedSequence, events }: HistoryContent,
    bytes = events.reduce((sum, event) => sum + bytesOf(event), 0),
  ): void {
    this.#limits = limits;
    this.#compactedSequence = compactedSequence;
    this.#events = [...events];
    this.#start = 0;
    this.#bytes = bytes;
    for (const listener of this.#listeners) listener('restored');
  }

  /** Always keeps the newest event, so that a reader that is up to date receives an event of any size. */
  #trim(onDiscarded?: (event: StoredEvent) => void): void {
    const { historyEvents, historyBytes } = this.#limits;
    while (this.size > 1 && (this.size > historyEvents || this.#bytes > historyBytes)) {
      const oldest = this.#events[this.#start] as StoredEvent;
      this.#events[this.#start] = undefined;
      this.#start += 1;
      this.#bytes -= bytesOf(oldest);
      this.#compactedSequence = oldest.sequence;
      onDiscarded?.(oldest);
    }
    if (this.#start <= this.size) return;
    this.#events = this.#events.slice(this.#start);
    this.#start = 0;
  }
}

export function bytesOf({ bytes, keys }: StoredEvent): number {
  let total = bytes.length;
  for (const key of keys) total += key.length;
  return total;
}

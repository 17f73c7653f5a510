import type { Delivery, Subscription } from '../../../../src/common/subscriptions/subscription.ts';
import type { LateDeliveries } from './late-deliveries.ts';

type Next<Event> = IteratorResult<Delivery<Event>>;

/** The part of a subscription that a late value changes. */
export interface Values<Event> extends Pick<Subscription<Event>, 'cursor' | 'close'> {
  /** The time for which the last value was held back. */
  readonly lateMs: number;
  next(): Promise<Next<Event>>;
}

/**
 * Delays the values of one watch or subscription, as a slow connection would. They keep their order, but the values of other
 * streams and the answers to calls can overtake them.
 *
 * The stream keeps its contract meanwhile. It delivers nothing once it is closed or aborted, and its cursor does not pass a
 * value that the script has yet to receive.
 */
export class LateValues<Event> implements Values<Event> {
  lateMs = 0;
  readonly #source: Values<Event>;
  readonly #delays: LateDeliveries;
  readonly #holdUp: (ms: number) => Promise<void>;
  readonly #signal: AbortSignal | undefined;
  #previous: Promise<unknown> = Promise.resolve();
  /** The cursor before the value that is held back, or that was dropped at the end of the stream. */
  #heldAt: { readonly cursor: Values<Event>['cursor'] } | null = null;
  #release = (): void => {};
  #isClosed = false;

  constructor(
    source: Values<Event>,
    delays: LateDeliveries,
    holdUp: (ms: number) => Promise<void>,
    signal: AbortSignal | undefined,
  ) {
    this.#source = source;
    this.#delays = delays;
    this.#holdUp = holdUp;
    this.#signal = signal;
  }

  get cursor(): Values<Event>['cursor'] {
    return (this.#heldAt ?? this.#source).cursor;
  }

  next(): Promise<Next<Event>> {
    const next = this.#previous.then(() => this.#receive());
    this.#previous = next.catch(() => {});
    return next;
  }

  close(): void {
    this.#isClosed = true;
    this.#source.close();
    this.#release();
  }

  async #receive(): Promise<Next<Event>> {
    const next = await this.#source.next();
    this.lateMs = next.done ? 0 : this.#delays.draw();
    if (next.done || this.lateMs === 0) return next;
    const { cluster, sequence } = next.value.cursor;
    this.#heldAt = { cursor: { cluster, sequence: sequence - 1 } };
    await this.#wait(this.lateMs);
    // The source now reports how the stream has ended.
    if (this.#isClosed || this.#signal?.aborted) return this.#source.next();
    this.#heldAt = null;
    return next;
  }

  async #wait(ms: number): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#release = resolve;
      this.#signal?.addEventListener('abort', this.#release);
      void this.#holdUp(ms).then(resolve);
    });
    this.#signal?.removeEventListener('abort', this.#release);
  }
}

import type { Clock } from '../../platform/clock.ts';
import { onAbort } from '../../platform/on-abort.ts';
import { Timer } from '../../platform/timer.ts';
import { ReadFailed } from '../errors.ts';
import { AwaitingCaller } from '../requests/caller.ts';
import { type GiveUp, type RequestOptions, refusalOf } from '../requests/request.ts';
import type { Cursor, Delivery, Subscription } from '../subscriptions/subscription.ts';
import type { Feed, FeedViewer } from './feed.ts';
import type { HeldValues, ValueWeight } from './held-values.ts';
import type { WatchedResult } from './protocol.ts';
import type { Wakeups } from './wakeups.ts';

export interface WatchDelivery extends Delivery<WatchedResult> {
  /**
   * Counts the decoded result against the heap, until the next call or the end of the watch. A viewer of another release may lack it.
   *
   * @throws Overloaded
   */
  readonly hold?: (weight: ValueWeight) => void;
}

type Next = IteratorResult<WatchDelivery, undefined>;

export interface ViewerParts {
  readonly clock: Clock;
  readonly wakeups: Wakeups;
  /** Null in a simulation that has no heap. */
  readonly values: HeldValues | null;
  /** Returns the feed of a query, and creates it if there is none. */
  feedOf(call: Uint8Array): Feed;
}

const DONE: Next = Object.freeze({ done: true, value: undefined });
/** A watch has no position, because it continues from the latest state. */
const NO_CURSOR: Cursor = Object.freeze({ cluster: '', sequence: 0 });

/**
 * One loop over a watch, in the form of a subscription whose events are results. It begins with the first call of `next`. It
 * buffers nothing: a call gets the result that is the feed's latest when the viewer is woken.
 */
export class Viewer implements Subscription<WatchedResult>, FeedViewer {
  readonly cursor = null;
  known: string | null = null;
  readonly #parts: ViewerParts;
  readonly #call: Uint8Array;
  readonly #options: RequestOptions;
  readonly #readers: AwaitingCaller<Next>[] = [];
  #feed: Feed | null = null;
  #held: ValueWeight | null = null;
  #timer: Timer | null = null;
  #stopListening: (() => void) | null = null;
  /** Creates the error that ends the loop. One signal can abort thousands of viewers, so that waits for their slices. */
  #failure: (() => unknown) | null = null;
  #isClosed = false;

  constructor(parts: ViewerParts, call: Uint8Array, { signal, timeoutMs }: RequestOptions) {
    this.#parts = parts;
    this.#call = call;
    this.#options = { signal, timeoutMs };
  }

  // ---- the reader's side

  next(): Promise<Next> {
    if (this.#isClosed) return Promise.resolve(DONE);
    const reader = new AwaitingCaller<Next>();
    this.#readers.push(reader);
    if (this.#failure !== null) this.#parts.wakeups.add(this);
    else if (this.#feed === null) this.#begin();
    else if (this.#readers.length === 1) this.#feed.ask(this);
    return reader.promise;
  }

  async ready(): Promise<Cursor> {
    return NO_CURSOR;
  }

  async return(): Promise<Next> {
    this.close();
    return DONE;
  }

  close(): void {
    this.#isClosed = true;
    this.#release();
    for (const reader of this.#readers.splice(0)) reader.resolve(DONE);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  // ---- the feed's side

  wake(): void {
    if (this.#failure === null) this.#answer();
    else if (this.#readers.length === 0) this.#release();
    else {
      this.#readers.shift()?.reject(this.#failure());
      this.close();
    }
  }

  setServed(isServed: boolean): void {
    const { timeoutMs } = this.#options;
    if (timeoutMs === undefined) return;
    this.#timer ??= new Timer(this.#parts.clock);
    if (isServed) this.#timer.stop();
    else
      this.#timer.startIfIdle(timeoutMs, () => {
        const why = `no replica could serve it for ${timeoutMs} ms; ${this.#feed?.source.whyUnserved()}`;
        this.#end(() => interrupted(false, why, { reason: 'timed-out', cause: undefined }));
      });
  }

  fail(error: unknown): void {
    this.#end(() => error);
  }

  #begin(): void {
    const refusal = refusalOf(this.#options, interrupted);
    if (refusal !== null) {
      this.fail(refusal);
      return;
    }
    this.#stopListening = onAbort(this.#options.signal, (cause) =>
      this.#end(() => interrupted(false, 'aborted by the caller', { reason: 'aborted', cause })),
    );
    this.#feed = this.#parts.feedOf(this.#call);
    this.setServed(this.#feed.isServed);
    this.#feed.ask(this);
  }

  /** The result can have changed back since the feed woke this viewer. */
  #answer(): void {
    const latest = this.#feed?.latest;
    if (latest && latest.digest !== this.known && this.#readers.length > 0) {
      this.known = latest.digest;
      const value = { event: latest, cursor: NO_CURSOR, hold: this.#hold };
      this.#readers.shift()?.resolve({ done: false, value });
    }
    if (this.#readers.length > 0) this.#feed?.ask(this);
  }

  readonly #hold = (weight: ValueWeight): void => {
    // The watch can have ended since its result was delivered, and nothing would release the weight.
    if (this.#feed === null) return;
    this.#parts.values?.replace(this.#held, weight);
    this.#held = weight;
  };

  #end(failure: () => unknown): void {
    this.#failure ??= failure;
    this.#parts.wakeups.add(this);
  }

  #release(): void {
    this.#timer?.stop();
    this.#stopListening?.();
    this.#feed?.leave(this);
    if (this.#held !== null) this.#parts.values?.release(this.#held);
    this.#held = null;
    this.#stopListening = null;
    this.#feed = null;
  }
}

const interrupted: GiveUp = (_inLog, why, interruption) =>
  new ReadFailed(`the watch has ended: ${why}`, interruption);

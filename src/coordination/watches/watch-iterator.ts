import type { ReaderTurns } from '../../common/subscriptions/reader-turns.ts';

type Next<Item> = IteratorResult<Item, void>;

/** The events that a `WatchIterator` turns into items. */
export interface WatchSource<Event, Item> {
  readonly turns: ReaderTurns;
  /** Whether items that were not returned yet must be discarded. */
  isClosed(): boolean;
  next(): Promise<IteratorResult<Event, unknown>>;
  itemsOf(event: Event): readonly Item[];
  /** Releases the source, which also settles a pending `next`. */
  close(): void;
  /** Throws the error that ends the iteration, if there is one. `failure` is the source's own. */
  throwIfFailed(failure: { readonly error: unknown } | null): void;
}

/**
 * Behaves like an async generator that yields the items of each event, but needs one promise per item where a
 * generator needs several. With many watchers, those promises are most of the cost of a delivery.
 *
 * Unlike a generator's, its `return` does not wait for the next event if a call of `next` is pending.
 */
export class WatchIterator<Event, Item> implements AsyncGenerator<Item, void> {
  readonly #source: WatchSource<Event, Item>;
  #items: readonly Item[] = NONE;
  #position = 0;
  #isDone = false;
  /** The number of calls of `next` that have no result yet. Each waits for the one before it. */
  #calls = 0;
  #lastCall: Promise<unknown> = Promise.resolve();

  constructor(source: WatchSource<Event, Item>) {
    this.#source = source;
  }

  next(): Promise<Next<Item>> {
    this.#calls += 1;
    const call =
      this.#calls > 1 ? this.#lastCall.then(this.#step, this.#step) : Promise.resolve(this.#step());
    // A result that is already there must not be kept alive.
    if (this.#calls > 0) this.#lastCall = call;
    return call;
  }

  async return(): Promise<Next<Item>> {
    this.#isDone = true;
    this.#source.close();
    return { done: true, value: undefined };
  }

  async throw(error: unknown): Promise<Next<Item>> {
    await this.return();
    throw error;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  readonly #step = (): Next<Item> | Promise<Next<Item>> => {
    if (this.#isDone) return this.#finish(null);
    if (this.#position === this.#items.length || this.#source.isClosed())
      return this.#source.next().then(this.#onEvent, this.#onError);
    return this.#source.turns.admit() ? this.#takeItem() : this.#inLaterTurn(this.#takeItem);
  };

  readonly #takeItem = (): Next<Item> | Promise<Next<Item>> => {
    if (this.#isDone || this.#source.isClosed()) return this.#step();
    const value = this.#items[this.#position++] as Item;
    if (this.#position === this.#items.length) this.#setItems(NONE);
    this.#calls -= 1;
    return { done: false, value };
  };

  readonly #onEvent = (next: IteratorResult<Event, unknown>): Next<Item> | Promise<Next<Item>> => {
    if (next.done === true) return this.#finish(null);
    return this.#source.turns.admit()
      ? this.#unpack(next.value)
      : this.#inLaterTurn(() => this.#unpack(next.value));
  };

  #unpack(event: Event): Next<Item> | Promise<Next<Item>> {
    try {
      this.#setItems(this.#source.itemsOf(event));
    } catch (error) {
      return this.#finish({ error });
    }
    return this.#items.length === 0 ? this.#step() : this.#takeItem();
  }

  /** Takes the step inside the slice, and not in a microtask after it, so that its time counts. */
  #inLaterTurn(step: () => Next<Item> | Promise<Next<Item>>): Promise<Next<Item>> {
    return new Promise((resolve, reject) => {
      this.#source.turns.wait(() => {
        try {
          resolve(step());
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  readonly #onError = (error: unknown): Next<Item> => this.#finish({ error });

  #setItems(items: readonly Item[]): void {
    this.#items = items;
    this.#position = 0;
  }

  #finish(failure: { readonly error: unknown } | null): Next<Item> {
    const wasDone = this.#isDone;
    this.#isDone = true;
    this.#calls -= 1;
    this.#setItems(NONE);
    try {
      if (!wasDone) this.#source.throwIfFailed(failure);
    } finally {
      this.#source.close();
    }
    return { done: true, value: undefined };
  }
}

const NONE: readonly never[] = [];

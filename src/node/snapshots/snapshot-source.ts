import { types } from 'node:util';
import type { Slices } from '../../platform/slices.ts';
import { messageOf } from '../../platform/thrown-value.ts';

/**
 * Wraps the chunks of a user's snapshot while they are written to the storage. It distinguishes a failure of
 * the user's iterator from a disk failure, and can be cancelled however long the next chunk takes.
 */
export class SnapshotSource implements AsyncIterable<Uint8Array> {
  readonly #chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  #failure: { readonly error: unknown } | null = null;
  #cancelError: Error | null = null;
  #hasBegun = false;
  #rejectNext: (error: Error) => void = () => {};

  constructor(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>) {
    this.#chunks = chunks;
  }

  /**
   * The error that the user's iterator threw, or a TypeError if it yielded something other than a Uint8Array.
   * Null if it has not failed.
   */
  get failure(): { readonly error: unknown } | null {
    return this.#failure;
  }

  /** Stops reading. A pending request for the next chunk is rejected. */
  cancel(): void {
    this.#cancelError = new Error('the snapshot was cancelled');
    this.#rejectNext(this.#cancelError);
    if (!this.#hasBegun) this.#release().catch(() => {});
  }

  /** Ends the chunks of a write that has read none. A generator runs its `finally` only if it has been started. */
  async #release(): Promise<void> {
    this.#hasBegun = true;
    const iterator = this.#iterator();
    await iterator.next();
    await iterator.return?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    if (this.#cancelError !== null) throw this.#cancelError;
    this.#hasBegun = true;
    const iterator = this.#iterator();
    try {
      for (;;) {
        const step = await this.#next(iterator);
        if (step.done === true) return;
        yield step.value;
      }
    } finally {
      // Close the user's iterator without awaiting it, because `return()` on a hung generator would never
      // settle.
      Promise.resolve(iterator.return?.()).catch(() => {});
    }
  }

  #iterator(): Iterator<Uint8Array> | AsyncIterator<Uint8Array> {
    try {
      const chunks = this.#chunks;
      return Symbol.asyncIterator in chunks ? chunks[Symbol.asyncIterator]() : chunks[Symbol.iterator]();
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /**
   * Reads the next chunk. Each step uses its own promise, because racing against one long-lived promise would
   * retain every chunk until the end.
   */
  async #next(
    iterator: Iterator<Uint8Array> | AsyncIterator<Uint8Array>,
  ): Promise<IteratorResult<Uint8Array>> {
    if (this.#cancelError !== null) throw this.#cancelError;
    let step: IteratorResult<Uint8Array>;
    try {
      step = await new Promise((resolve, reject) => {
        this.#rejectNext = reject;
        Promise.resolve(iterator.next()).then(resolve, reject);
      });
    } catch (error) {
      throw this.#cancelError ?? this.#fail(error);
    }
    if (step.done !== true && !types.isUint8Array(step.value)) {
      throw this.#fail(new TypeError(`snapshot chunks must be Uint8Arrays; found ${messageOf(step.value)}`));
    }
    return step;
  }

  #fail(error: unknown): unknown {
    this.#failure ??= { error };
    return error;
  }
}

/**
 * Lets the event loop run between the chunks of a snapshot, which neither a synchronous iterator nor a storage in
 * memory does. Empty chunks only mark steps, and are left out.
 */
export async function* inSlices(
  chunks: AsyncIterable<Uint8Array>,
  slices: Slices,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    // Anything that is not a Uint8Array is passed on, so that `SnapshotSource` reports it.
    if (!types.isUint8Array(chunk) || chunk.length > 0) yield chunk;
    if (slices.isOver()) await slices.next();
  }
}

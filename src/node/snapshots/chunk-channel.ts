/**
 * Turns pushed chunks into an async iterable. When the reader requests the next chunk, `onTaken` is called
 * for the previous one, which signals that the sender may send more. Unread chunks are buffered without
 * limit, so the producer must wait for `onTaken`.
 */
export class ChunkChannel implements AsyncIterable<Uint8Array> {
  readonly #queue: { readonly chunk: Uint8Array; readonly onTaken: () => void }[] = [];
  #ended = false;
  #error: Error | null = null;
  #wake: () => void = () => {};

  /** @param onTaken - Called once the reader has finished with this chunk. */
  push(chunk: Uint8Array, onTaken: () => void): void {
    this.#queue.push({ chunk, onTaken });
    this.#wake();
  }

  /** Signals that no more chunks will be pushed. */
  end(): void {
    this.#ended = true;
    this.#wake();
  }

  /** Discards the unread chunks and makes the reader throw `error`. */
  abort(error: Error): void {
    this.#error = error;
    this.#queue.length = 0;
    this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    for (;;) {
      if (this.#error !== null) throw this.#error;
      const next = this.#queue.shift();
      if (next !== undefined) {
        yield next.chunk;
        next.onTaken();
      } else if (this.#ended) {
        return;
      } else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }
}

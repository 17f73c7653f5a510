/**
 * A piece of a stream, with the time at which it arrived or was last released. Delays are measured from that
 * time, so that the delays of consecutive chunks do not accumulate.
 */
export interface Chunk {
  readonly bytes: Buffer;
  readonly atMs: number;
}

/** A queue of chunks between two consecutive stages of a link. */
export class Channel {
  /** Called when a chunk is added or the channel is closed. */
  onReadable: () => void = () => {};
  /** Called when a chunk is removed, so that a waiting writer can continue. */
  onWritable: () => void = () => {};
  #chunks: Chunk[] = [];
  #capacity: number;
  #isClosed = false;

  /**
   * @param capacity - The number of chunks at which `isFull` becomes true. `put` still accepts more, so the
   *   writer must check and wait.
   */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get isFull(): boolean {
    return this.#chunks.length >= this.#capacity;
  }

  put(chunk: Chunk): void {
    if (this.#isClosed) return;
    this.#chunks.push(chunk);
    this.onReadable();
  }

  /** Closes the channel. Queued chunks can still be taken. */
  close(): void {
    this.#isClosed = true;
    this.onReadable();
  }

  /** Returns the next chunk, `closed` after the last one, or null if nothing is available yet. */
  take(): Chunk | 'closed' | null {
    const chunk = this.#chunks.shift();
    if (chunk === undefined) return this.#isClosed ? 'closed' : null;
    this.onWritable();
    return chunk;
  }

  /**
   * Moves all queued chunks to `next`, and closes `next` if this channel is closed. Used when the stage that
   * reads this channel is removed.
   */
  drainInto(next: Channel): void {
    this.#capacity = Number.POSITIVE_INFINITY;
    for (const chunk of this.#chunks.splice(0)) next.put(chunk);
    if (this.#isClosed) next.close();
    this.onWritable();
  }
}

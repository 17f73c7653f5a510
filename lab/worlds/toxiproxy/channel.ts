/**
 * A piece of proxied data, with the time at which it arrived or at which an earlier delay released it. An
 * injected delay is measured from that time, so that the delays of consecutive chunks overlap instead of
 * adding up.
 */
export interface Chunk {
  readonly bytes: Buffer;
  readonly atMs: number;
}

/**
 * A queue of data chunks between two consecutive stages of a proxied connection. Each stage applies one
 * injected network fault (toxic).
 */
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
   * Moves all queued chunks to `next`, and closes `next` if this channel is closed. Used to keep the queued
   * data when the injected network fault (toxic) that reads this channel is removed.
   */
  drainInto(next: Channel): void {
    this.#capacity = Number.POSITIVE_INFINITY;
    for (const chunk of this.#chunks.splice(0)) next.put(chunk);
    if (this.#isClosed) next.close();
    this.onWritable();
  }
}

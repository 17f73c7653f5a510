// Orders the rows of a table by the time at which they expire, and rows with equal times by their sort keys.
//
// An index would need a new string for each row, and a search that compares such strings at every level of a tree. Here an
// entry is a number and the key that the table already holds. Times are nearly in order, so an entry usually goes near the
// end of the last chunk, which is still in the processor's cache. Any other entry takes two binary searches.

const CHUNK_ENTRIES_MAX = 256;

/** A part of the queue. It is never empty, and its arrays are parallel. */
interface Chunk {
  readonly times: number[];
  readonly keys: string[];
  /** Only the queue that has this token may change the chunk. Any other copies it first. */
  readonly owner: object;
}

export class ExpiryQueue {
  #chunks: Chunk[] = [];
  /** Null while another queue shares the list of chunks. */
  #token: object | null = null;
  readonly #entriesMax: number;

  /** @param entriesMax - A chunk is split once it has more entries than this. It has no effect on any result. */
  constructor(entriesMax = CHUNK_ENTRIES_MAX) {
    this.#entriesMax = entriesMax;
  }

  /** The earliest time, or infinity if the queue is empty. */
  get firstTime(): number {
    return this.#chunks[0]?.times[0] ?? Number.POSITIVE_INFINITY;
  }

  /** The key that has `firstTime`. */
  get firstKey(): string | undefined {
    return this.#chunks[0]?.keys[0];
  }

  /** Takes constant time. The next change of either queue copies its list of chunks, but only one of the chunks. */
  clone(): ExpiryQueue {
    const clone = new ExpiryQueue(this.#entriesMax);
    clone.#chunks = this.#chunks;
    this.#token = null;
    return clone;
  }

  /** The queue must not have this entry. */
  add(time: number, key: string): void {
    const position = this.#chunkFor(time, key);
    const chunk = this.#own(position);
    const at = countUpTo(chunk, time, key);
    chunk.times.splice(at, 0, time);
    chunk.keys.splice(at, 0, key);
    if (chunk.keys.length > this.#entriesMax) this.#split(position, chunk);
  }

  /** The queue must have this entry. Only expired rows are deleted, so a chunk that shrinks is soon empty, and needs no merging. */
  delete(time: number, key: string): void {
    const position = this.#chunkFor(time, key);
    const chunk = this.#own(position);
    const at = countUpTo(chunk, time, key) - 1;
    chunk.times.splice(at, 1);
    chunk.keys.splice(at, 1);
    if (chunk.keys.length === 0) this.#chunks.splice(position, 1);
  }

  /** Returns the position of the last chunk that does not begin after the entry, or 0 if there is none. */
  #chunkFor(time: number, key: string): number {
    const chunks = this.#chunks;
    let low = 0;
    let high = chunks.length - 1;
    // The first step tries the last chunk.
    for (let middle = high; low < high; middle = (low + high + 1) >> 1) {
      if (precedes(time, key, chunks[middle] as Chunk, 0)) high = middle - 1;
      else low = middle;
    }
    return low;
  }

  /** Returns a chunk that this queue may change. An empty queue gets its first one. */
  #own(position: number): Chunk {
    if (this.#token === null) {
      this.#chunks = this.#chunks.slice();
      this.#token = {};
    }
    const chunk = this.#chunks[position];
    if (chunk?.owner === this.#token) return chunk;
    const copy = { times: chunk?.times.slice() ?? [], keys: chunk?.keys.slice() ?? [], owner: this.#token };
    this.#chunks[position] = copy;
    return copy;
  }

  /** Both halves get new arrays, because an array that has grown has spare capacity. */
  #split(position: number, { times, keys, owner }: Chunk): void {
    const cut = keys.length >> 1;
    const left = { times: times.slice(0, cut), keys: keys.slice(0, cut), owner };
    const right = { times: times.slice(cut), keys: keys.slice(cut), owner };
    this.#chunks.splice(position, 1, left, right);
  }
}

/** Returns the number of a chunk's entries that are not after the given one. */
function countUpTo(chunk: Chunk, time: number, key: string): number {
  let low = 0;
  let high = chunk.keys.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (precedes(time, key, chunk, middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

function precedes(time: number, key: string, { times, keys }: Chunk, at: number): boolean {
  const other = times[at] as number;
  return time < other || (time === other && key < (keys[at] as string));
}

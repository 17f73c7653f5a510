import { bufferOf } from '../platform/bytes/buffer-of.ts';
import type { Slices } from '../platform/slices.ts';

const PIECE_BYTES_MAX = 1024 * 1024;

/**
 * Reads byte ranges of known length from the start of a stream of chunks, and lets another consumer read the
 * rest.
 */
export class ChunkReader {
  /** If given, the reader yields to the event loop, because a stream in memory never does. */
  readonly slices: Slices | undefined;
  readonly #chunks: AsyncIterator<Uint8Array>;
  #held: Uint8Array = new Uint8Array(0);

  constructor(chunks: AsyncIterable<Uint8Array>, slices?: Slices) {
    this.slices = slices;
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /**
   * Reads the next `length` bytes, or returns null if the stream ends first. The result is a copy, so keeping
   * it does not retain the source chunk.
   */
  async take(length: number): Promise<Buffer | null> {
    const taken = Buffer.alloc(length);
    let filled = 0;
    while (filled < length) {
      if (this.slices?.isOver() === true) await this.slices.next();
      if (this.#held.length === 0) {
        const step = await this.#chunks.next();
        if (step.done === true) return null;
        this.#held = step.value;
      }
      const part = this.#held.subarray(0, length - filled);
      taken.set(part, filled);
      filled += part.length;
      this.#held = this.#held.subarray(part.length);
    }
    return taken;
  }

  /**
   * Yields all bytes that have not been read yet. The chunks are always Buffers, so that `chunk.toString()`
   * gives text with any storage.
   */
  async *rest(): AsyncGenerator<Buffer> {
    const chunks = this.#chunks;
    try {
      if (this.#held.length > 0) yield* this.#inPieces(this.#held);
      for (let step = await chunks.next(); step.done !== true; step = await chunks.next())
        yield* this.#inPieces(step.value);
    } finally {
      // If the consumer stops early, stop the underlying stream too.
      await chunks.return?.();
    }
  }

  /** A consumer handles each chunk in one go, so a large one is divided if the reader yields to the event loop. */
  async *#inPieces(chunk: Uint8Array): AsyncGenerator<Buffer> {
    const { slices } = this;
    const length = slices === undefined ? chunk.length : PIECE_BYTES_MAX;
    let from = 0;
    do {
      if (slices?.isOver() === true) await slices.next();
      yield bufferOf(chunk.subarray(from, from + length));
      from += length;
    } while (from < chunk.length);
  }
}

import { Overloaded } from '../common/errors.ts';
import { BASE_BYTES, ONE_STREAM_SHARE, WATCHES_BYTES_MAX, WATCHES_SHARE } from '../common/memory-factors.ts';
import type { VersionedResult } from '../definition/caller/watches/shared-value.ts';
import { nodeHeap } from '../platform/system/node-heap.ts';

/**
 * Keeps the values of one stream within a share of the memory that a replica has for watches, so that one request cannot take it all.
 * The replica does not know the streams, and its heap is taken to be as large as this one.
 */
export class StreamShare {
  readonly #bytesMax = Math.floor(
    ONE_STREAM_SHARE *
      Math.min(WATCHES_BYTES_MAX, WATCHES_SHARE * Math.max(0, nodeHeap.limit() - BASE_BYTES)),
  );
  readonly #latest = new Map<number, VersionedResult>();
  /** The sum of the sizes, in which a result that several values have counts for each. */
  #bytes = 0;

  /** Counts the latest result of a value, and returns whether the stream is still within its share. */
  takes(valueIndex: number, latest: VersionedResult): boolean {
    this.release(valueIndex);
    this.#latest.set(valueIndex, latest);
    this.#bytes += latest.bytes ?? 0;
    if (this.#bytes <= this.#bytesMax) return true;
    const sizes = [
      ...new Map(this.#latest.values().map(({ result, bytes = 0 }) => [result, bytes])).values(),
    ];
    // The largest result does not count, so that any one value can be live beside small ones.
    return sizes.reduce((sum, bytes) => sum + bytes) - Math.max(...sizes) <= this.#bytesMax;
  }

  refusal(): Overloaded {
    const why = `the results of one stream may take ${this.#bytesMax} bytes beside the largest`;
    return new Overloaded(
      'subscriptions',
      `${why}; let the page ask for fewer values, or their queries return less`,
    );
  }

  release(valueIndex: number): void {
    this.#bytes -= this.#latest.get(valueIndex)?.bytes ?? 0;
    this.#latest.delete(valueIndex);
  }
}

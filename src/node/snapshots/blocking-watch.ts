import { isItemChunks } from '../../common/items/items.ts';
import type { Clock } from '../../platform/clock.ts';
import { isPromiseLike } from '../../platform/promise-like.ts';

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

interface BlockingActions {
  /** Returns how long the event loop may be blocked without risking an election. */
  limitMs(): number;
  blocked(forMs: number): void;
}

/**
 * Reports the first time that a state machine's `snapshot()`, or one of its chunks, blocks the event loop for
 * so long that the followers of a leader may campaign. A state grows slowly, so the warning comes well before
 * the first such election.
 */
export class BlockingWatch {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #actions: BlockingActions;
  #hasReported = false;
  /** The number of snapshots so far, and that of the last one that blocked. */
  #count = 0;
  #lastBlocked: number | null = null;

  constructor(clock: Pick<Clock, 'now'>, actions: BlockingActions) {
    this.#clock = clock;
    this.#actions = actions;
  }

  /**
   * Calls `snapshot`, and returns the same chunks. Anything that is not iterable is passed on, for its reader
   * to report.
   */
  watch<Given extends Chunks | undefined>(snapshot: () => Given): Given {
    this.#count += 1;
    const begunAt = this.#clock.now();
    const given = snapshot();
    this.#check(begunAt, given);
    return (
      isPromiseLike(given)
        ? Promise.resolve(given).then((late) => this.#chunksOf(late))
        : this.#chunksOf(given)
    ) as Given;
  }

  #chunksOf(given: unknown): unknown {
    if (this.#hasReported || typeof given !== 'object' || given === null) return given;
    const key = [Symbol.asyncIterator, Symbol.iterator].find((one) => one in given);
    if (key === undefined) return given;
    return {
      [key]: () => {
        const iterator: Iterator<unknown> = Reflect.get(given, key).call(given);
        const next = (): IteratorResult<unknown> => {
          const begunAt = this.#clock.now();
          const step = iterator.next();
          this.#check(begunAt, given);
          return step;
        };
        return { next, ...(iterator.return && { return: () => iterator.return?.() }) };
      },
    };
  }

  #check(begunAt: number, given: unknown): void {
    const forMs = this.#clock.now() - begunAt;
    if (this.#hasReported || forMs <= this.#actions.limitMs()) return;
    const isRepeated = this.#lastBlocked === this.#count - 1;
    this.#lastBlocked = this.#count;
    // `encodeItems` is the remedy. If it is in use, one long pause is more likely a garbage collection than a
    // huge item.
    if (isItemChunks(given) && !isRepeated) return;
    this.#hasReported = true;
    // A listener may close the node, which must not happen in the middle of taking a snapshot.
    queueMicrotask(() => this.#actions.blocked(forMs));
  }
}

export function describeBlocking(forMs: number): string {
  return (
    `snapshot() or one of its chunks blocked the event loop for ${Math.round(forMs)} ms. A leader that is blocked for an election ` +
    'timeout is replaced, and writes then fail. Return `encodeItems(items)` from snapshot(), with many small items (docs/guide/hand-written.md)'
  );
}

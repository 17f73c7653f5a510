import type { Clock } from '../../../src/platform/clock.ts';
import { REFRESH_MS } from './protocol.ts';

interface Read {
  readonly startedAt: number;
  readonly result: Promise<unknown>;
  /** The time until which the result is used. It is infinite while the read runs. */
  freshUntil: number;
}

/** A member logs each refusal, so a refused read is repeated only this often. */
const REFUSAL_MS = 60_000;

/** Lets all pages share their reads. It has no timer, so the members are asked nothing unless a page asks. */
export class SharedReads {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #reads = new Map<string, Read>();

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** Joins the running or recent read with this key, or else calls `read`. `ageMs` counts from the start of the read. */
  async get<Result>(key: string, read: () => Promise<Result>): Promise<{ result: Result; ageMs: number }> {
    const now = this.#clock.now();
    for (const [other, { freshUntil }] of this.#reads) if (freshUntil <= now) this.#reads.delete(other);
    const { result, startedAt } = this.#reads.getOrInsertComputed(key, () => begin(read(), now));
    return { result: (await result) as Result, ageMs: this.#clock.now() - startedAt };
  }

  /** Makes the next reads ask again, as is needed after a change. */
  clear(): void {
    this.#reads.clear();
  }
}

function begin(result: Promise<unknown>, startedAt: number): Read {
  const read = { result, startedAt, freshUntil: Number.POSITIVE_INFINITY };
  const keepFor = (ms: number): void => {
    read.freshUntil = startedAt + ms;
  };
  result.then(
    () => keepFor(REFRESH_MS),
    (error) => keepFor(Object(error).reason === 'not-allowed' ? REFUSAL_MS : REFRESH_MS),
  );
  return read;
}

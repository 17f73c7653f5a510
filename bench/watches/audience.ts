import { setImmediate as nextTurn } from 'node:timers/promises';

/** A server opens its watches as its users arrive, and not all in one turn. */
const OPENED_PER_TURN = 100;

/** Loops over watches, which do nothing with their values. */
export class Audience {
  readonly #size: number;
  readonly #ending = new AbortController();
  readonly #loops: Promise<void>[] = [];
  #missing = 0;
  #onComplete = (): void => {};

  /** Resolves once every viewer has its first value. */
  static async open(
    size: number,
    watch: (number: number, options: { signal: AbortSignal }) => AsyncIterable<unknown>,
  ): Promise<Audience> {
    const audience = new Audience(size);
    const { signal } = audience.#ending;
    await audience.sees(async () => {
      for (let number = 1; number <= size; number += 1) {
        audience.#loops.push(audience.#view(watch(number, { signal })));
        if (number % OPENED_PER_TURN === 0) await nextTurn();
      }
    });
    return audience;
  }

  private constructor(size: number) {
    this.#size = size;
  }

  /** Runs `change`, and resolves once the viewers have had one more value each. */
  async sees(change: () => Promise<unknown>): Promise<void> {
    this.#missing = this.#size;
    const complete = new Promise<void>((resolve) => {
      this.#onComplete = resolve;
    });
    await Promise.all([complete, change()]);
  }

  async leave(): Promise<void> {
    this.#ending.abort();
    await Promise.all(this.#loops);
  }

  async #view(watch: AsyncIterable<unknown>): Promise<void> {
    try {
      for await (const _ of watch) {
        this.#missing -= 1;
        if (this.#missing === 0) this.#onComplete();
      }
    } catch (error) {
      if (!this.#ending.signal.aborted) throw error;
    }
  }
}

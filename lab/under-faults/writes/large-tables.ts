import type { Arbitraries } from '../draws.ts';
import { type Fault, FaultFound } from '../fault.ts';
import { sample } from '../sample.ts';
import { draw, GROWTH_BYTES_MAX, QUERIES, STRETCH } from '../standalone/large-state.ts';
import type { Trial } from '../standalone/trial.ts';
import { StandaloneLog } from './standalone-log.ts';

/**
 * The `LargeStateRun` of a definition with `replicate: 'writes'`. It looks for handlers that fail only on large tables, such
 * as one whose writes outgrow an entry. Reading all rows is slow, so the invariant is checked only after each stretch.
 */
export class LargeTablesRun {
  readonly #search: Arbitraries;
  readonly #seed: number;
  readonly #commands: unknown[] = [];

  constructor(search: Arbitraries, seed: number) {
    this.#search = search;
    this.#seed = seed;
  }

  get trial(): Trial {
    return {
      seed: this.#seed,
      pauses: [],
      commands: this.#commands,
      snapshotAfter: this.#commands.length,
      queries: [],
    };
  }

  async faultWithin(count: number, mayGrow: () => boolean = () => true): Promise<Fault | null> {
    const { subject, queries } = this.#search;
    const source = draw(this.#search, this.#seed);
    const log = new StandaloneLog(subject, {
      seed: this.#seed,
      version: subject.versions.after,
      checksEveryEntry: false,
      queries: queries === null ? [] : sample(queries, QUERIES, this.#seed),
    });
    const grow = async (): Promise<void> => {
      const bytesMax = subject.bytesHandled + GROWTH_BYTES_MAX;
      while (this.#commands.length < count && subject.bytesHandled < bytesMax && mayGrow()) {
        const [command, pause] = source.next().value;
        this.#commands.push(command);
        const made = await log.call(command, pause);
        if (made !== null) subject.count(made.call, made.outcome);
        if (this.#commands.length % STRETCH === 0) await log.check();
      }
      await log.check();
    };
    try {
      await log.play(grow);
      return null;
    } catch (error) {
      if (error instanceof FaultFound) return error.fault;
      throw error;
    }
  }
}

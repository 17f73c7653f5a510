import type { Arbitraries } from '../draws.ts';
import { type Fault, FaultFound } from '../fault.ts';
import { sample } from '../sample.ts';
import { rowCountOf } from '../standalone/bursts.ts';
import { InvariantWork } from '../standalone/invariant-work.ts';
import { draw, GROWTH_BYTES_MAX, QUERIES, STRETCH } from '../standalone/large-state.ts';
import type { Trial } from '../standalone/trial.ts';
import { StandaloneLog } from './standalone-log.ts';

/**
 * The `LargeStateRun` of a definition with `replicate: 'writes'`. It looks for handlers that fail only on large tables, such
 * as one whose writes outgrow an entry.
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
    const work = new InvariantWork(STRETCH);
    const grow = async (): Promise<void> => {
      const bytesMax = subject.bytesHandled + GROWTH_BYTES_MAX;
      while (this.#commands.length < count && subject.bytesHandled < bytesMax && mayGrow()) {
        const [command, pause, endsBurst = false] = source.next(rowCountOf(log.current.machine)).value;
        this.#commands.push(command);
        const afterEntry = (): Promise<void> =>
          work.checkIfDue(log.current.machine, this.#commands.length, endsBurst, () => log.checkInvariant());
        const made = await log.call(command, pause, afterEntry);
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

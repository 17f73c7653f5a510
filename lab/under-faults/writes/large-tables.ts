import fc from 'fast-check';
import { type Fault, FaultFound } from '../fault.ts';
import { draw, QUERIES, RESULT_CHARACTERS_MAX } from '../standalone/large-state.ts';
import type { StandaloneSearch } from '../standalone/search-standalone.ts';
import type { Trial } from '../standalone/trial.ts';
import { StandaloneLog } from './standalone-log.ts';

/**
 * The `LargeStateRun` of a definition with `replicate: 'writes'`. It looks for handlers that fail only on large tables, such
 * as one whose writes outgrow an entry. Reading all rows is slow, so the invariant is checked only at the end.
 */
export class LargeTablesRun {
  readonly #search: StandaloneSearch;
  readonly #seed: number;
  readonly #commands: unknown[] = [];

  constructor(search: StandaloneSearch, seed: number) {
    this.#search = search;
    this.#seed = seed;
  }

  get trial(): Trial {
    return { commands: this.#commands, snapshotAfter: this.#commands.length, queries: [] };
  }

  async faultWithin(count: number, mayGrow: () => boolean = () => true): Promise<Fault | null> {
    const { subject, commands, queries } = this.#search;
    const source = draw(commands, this.#seed);
    const log = new StandaloneLog(subject, {
      seed: this.#seed,
      version: subject.versions.after,
      checksEveryEntry: false,
      queries: queries === null ? [] : fc.sample(queries, { numRuns: QUERIES, seed: this.#seed }),
    });
    const grow = async (): Promise<void> => {
      let characters = 0;
      while (this.#commands.length < count && characters < RESULT_CHARACTERS_MAX && mayGrow()) {
        this.#commands.push(source.next().value);
        characters += (await log.call(this.#commands.at(-1)))?.outcome.text.length ?? 0;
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

import type { Entry, Index, Term } from '../../raft/log/entry.ts';
import { sameData } from './assertions.ts';
import type { InPlace } from './case-context.ts';
import { type Change, command, contentOf, sameEntries, Writer } from './requests.ts';

const ROUNDS = 4;
const WRITES = 30;

/**
 * Model-based cases: applies random writes, several in flight at once, and compares the log with a plain
 * array.
 */
export function modelCases(it: InPlace): void {
  for (const seed of [1, 2]) {
    it(`matches an in-memory model across several reopenings (random writes, seed ${seed})`, async (context) => {
      const random = seededRandom(seed);
      const model = new Model(random);
      for (let round = 0; round < ROUNDS; round += 1) {
        const writer = new Writer(await (await context.reopen()).openLog('a'));
        await assertMatchesModel(writer, model);
        const writes: Promise<void>[] = [];
        for (let i = 0; i < WRITES; i += 1) {
          writes.push(writer.write(model.next()));
          if (random(4) === 0) await Promise.all(writes.splice(0));
        }
        await Promise.all(writes);
      }
      await assertMatchesModel(new Writer(await (await context.reopen()).openLog('a')), model);
    });
  }
}

async function assertMatchesModel({ log }: Writer, model: Model): Promise<void> {
  const { recovered } = log;
  sameData(recovered.hardState.term, model.term);
  sameData([recovered.floor.index, recovered.lastIndex], [model.floor, model.lastIndex]);
  sameEntries(await contentOf(log, recovered.lastIndex), model.entries);
  const found = model.entries.map(
    ({ index }) => recovered.runs.findLast(({ firstIndex }) => firstIndex <= index)?.term,
  );
  sameData(
    found,
    model.entries.map(({ term }) => term),
  );
}

class Model {
  readonly #random: (below: number) => number;
  term: Term = 0;
  floor: Index = 0;
  /** The entries after the compaction point. */
  entries: Entry[] = [];

  constructor(random: (below: number) => number) {
    this.#random = random;
  }

  get lastIndex(): Index {
    return this.floor + this.entries.length;
  }

  next(): Change {
    const random = this.#random;
    let change: Change = {};
    if (this.term === 0 || random(6) === 0) {
      this.term += 1;
      change = { hardState: { term: this.term, votedFor: null } };
    }
    if (this.entries.length > 0 && random(6) === 0) {
      const cutFrom = this.floor + 1 + random(this.entries.length);
      this.entries = this.entries.slice(0, cutFrom - 1 - this.floor);
      change = { ...change, cutFrom };
    }
    const added = Array.from({ length: random(4) }, (_, i) => {
      const payload = Buffer.alloc(random(random(8) === 0 ? 3000 : 40), random(256));
      return command(this.lastIndex + 1 + i, this.term, payload);
    });
    this.entries = [...this.entries, ...added];
    change = { ...change, entries: added };
    const at = this.entries[random(20) === 0 ? random(Math.max(1, this.entries.length)) : -1];
    if (at === undefined) return change;
    this.floor = at.index;
    this.entries = this.entries.filter(({ index }) => index > at.index);
    const configuration = { id: '1.1', voters: [], outgoing: [], learners: [], retired: [] };
    return { ...change, floor: { index: at.index, term: at.term, configuration } };
  }
}

/** A seeded Park-Miller random number generator, so that a failure is reproducible. */
function seededRandom(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % below;
  };
}

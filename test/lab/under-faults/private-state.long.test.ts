import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { StateMachineAtFault, underFaults } from '../../../lab/index.ts';
import { textOf } from '../../support/chunks.ts';
import { briefly } from './briefly.ts';

/** A state machine that keeps its total in a private field, so that only queries reveal it. */
class Votes {
  #total = 0;
  apply(votes: number): unknown {
    this.total += votes;
    return 'ok';
  }
  get total(): number {
    return this.#total;
  }
  set total(total: number) {
    this.#total = total;
  }
  query(): unknown {
    return this.#total;
  }
  snapshot(): Iterable<Uint8Array> {
    return [Buffer.from(`${this.#total}`)];
  }
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#total = Number(await textOf(chunks));
  }
}

type More = Partial<Parameters<typeof underFaults<Votes>>[0]>;

const failureOf = async (stateMachine: () => Votes, more: More = {}): Promise<StateMachineAtFault> => {
  const commands = fc.nat(9);
  const failure = await underFaults({ stateMachine, commands, seed: 1, ...more }).then(
    (report) => new Error(`expected a failure, but the test passed: ${JSON.stringify(report)}`),
    (error: unknown) => error,
  );
  if (!(failure instanceof StateMachineAtFault)) throw failure;
  return failure;
};

describe('for a state machine with private state that only queries reveal, underFaults reports', () => {
  it.each<[string, () => Votes, string, RegExp]>([
    [
      'a snapshot that omits the state',
      () =>
        new (class extends Votes {
          override snapshot() {
            return [];
          }
        })(),
      'snapshot-forgets',
      /does not restore the result of query\(\)/,
    ],
    [
      'a snapshot that omits state that the next command overwrites',
      () =>
        new (class extends Votes {
          override apply(votes: number) {
            this.total = votes;
            return 'ok';
          }
          override snapshot() {
            return [];
          }
        })(),
      'snapshot-forgets',
      /does not restore the result of query\(\)/,
    ],
    [
      'a restore that adds to the previous state',
      () =>
        new (class extends Votes {
          override async restore(chunks: AsyncIterable<Uint8Array>) {
            this.total += Number(await textOf(chunks));
          }
        })(),
      'restore-keeps',
      /the result of query\(\)/,
    ],
    [
      'a snapshot that is generated lazily while it is read',
      () =>
        new (class extends Votes {
          override *snapshot() {
            yield* super.snapshot();
          }
        })(),
      'snapshot-late',
      /the result of query\(\)/,
    ],
    [
      'a query that removes an item from a queue',
      () =>
        new (class extends Votes {
          #waiting: number[] = [];
          override apply(votes: number) {
            this.#waiting.push(votes);
            return 'ok';
          }
          override query() {
            return this.#waiting.shift() ?? null;
          }
          override snapshot() {
            return [Buffer.from(JSON.stringify(this.#waiting))];
          }
          override async restore(chunks: AsyncIterable<Uint8Array>) {
            this.#waiting = JSON.parse(await textOf(chunks));
          }
        })(),
      'query-changes',
      /the result of query\(\) depends on whether queries were made before/,
    ],
    [
      'a cached query result that survives a restore',
      () =>
        new (class extends Votes {
          #answer: unknown = null;
          override apply(votes: number) {
            this.#answer = null;
            return super.apply(votes);
          }
          override query() {
            this.#answer ??= super.query();
            return this.#answer;
          }
        })(),
      'restore-keeps',
      /keeps part of the previous state: the result of query\(\)/,
    ],
    [
      'a snapshot that clears the state',
      () =>
        new (class extends Votes {
          override snapshot() {
            const written = [...super.snapshot()];
            this.total = 0;
            return written;
          }
        })(),
      'snapshot-changes',
      /snapshot\(\) changes the state: afterwards, the result of query\(\) differs at the end/,
    ],
    [
      'a snapshot that loses the iteration order',
      () =>
        new (class extends Votes {
          seen = new Set<number>();
          override apply(votes: number) {
            this.seen.add(votes);
            return this.seen.size;
          }
          override query() {
            return [...this.seen];
          }
          override snapshot() {
            return [Buffer.from(JSON.stringify([...this.seen].sort()))];
          }
          override async restore(chunks: AsyncIterable<Uint8Array>) {
            this.seen = new Set(JSON.parse(await textOf(chunks)));
          }
        })(),
      'snapshot-reordered',
      /restores `seen` in a different order, and the result of query\(\) differs/,
    ],
    [
      'a use of randomness in apply()',
      () =>
        new (class extends Votes {
          override apply() {
            this.total = Math.random();
            return 'ok';
          }
        })(),
      'time-or-chance',
      /the result of query\(\) differs .* calls Math\.random\(\), at .*private-state\.long\.test\.ts:\d+/,
    ],
  ])('%s', async (_what, stateMachine, kind, pattern) => {
    const failure = await failureOf(stateMachine);
    expect(failure.message).toMatch(pattern);
    expect(failure.kind).toBe(kind);
  });

  it('a query that removes an item that the next command needs', async () => {
    class Queue extends Votes {
      #jobs = [1];
      override apply() {
        if (this.#jobs.length === 0) throw new Error('empty');
        return 'ok';
      }
      override query() {
        return this.#jobs.pop() ?? 0;
      }
    }
    expect((await failureOf(() => new Queue())).kind).toBe('query-changes');
  });

  it('an apply() that returns the state machine itself, which lets the caller mutate its state', async () => {
    class Fluent extends Votes {
      values: number[] | undefined = [];
      override apply(votes: number) {
        this.values?.push(votes);
        if (this.values === undefined) throw new Error('no values');
        return this;
      }
    }
    expect((await failureOf(() => new Fluent())).kind).toBe('shared-result');
  });

  it('a use of randomness in the constructor', async () => {
    class Salted extends Votes {
      #salt = Math.random();
      override apply() {
        return this.#salt;
      }
    }
    expect((await failureOf(() => new Salted())).message).toMatch(
      /or on Math\.random\(\), which is called when the state machine is created, at .*private-state\.long\.test\.ts:\d+/,
    );
  });
});

/** The number of commands after which the bugs below appear. Most standalone sequences are shorter. */
const LONG = 40;

it('underFaults reports both values of a field that a snapshot restores in a different representation', async () => {
  class Listing extends Votes {
    seen: unknown = new Set();
    override async restore(chunks: AsyncIterable<Uint8Array>) {
      await super.restore(chunks);
      this.seen = [];
    }
  }
  expect((await failureOf(() => new Listing())).message).toMatch(
    /does not restore `seen`: it was Set\(0\) \{\}, but is now \[\]\. If these are equivalent, use the `state` option/,
  );
});

describe('for bugs that need a long command sequence, underFaults', () => {
  class Counting extends Votes {
    count = 0;
    override apply(votes: number) {
      super.apply(votes);
      this.count += 1;
      return this.count;
    }
    override snapshot() {
      return [Buffer.from(JSON.stringify([this.count, this.total]))];
    }
    override async restore(chunks: AsyncIterable<Uint8Array>) {
      [this.count, this.total] = JSON.parse(await textOf(chunks));
    }
  }

  it('reports a result that differs from the model', async () => {
    const model = () => {
      let count = 0;
      return {
        apply: () => {
          count += 1;
          return Math.min(count, LONG);
        },
      };
    };
    const { kind, message } = await failureOf(() => new Counting(), { model });
    expect(kind).toBe('model');
    expect(message).toContain(`returned ${LONG + 1}; the model returns ${LONG}`);
  });

  it('reports a field that differs between replicas', async () => {
    class Drifting extends Counting {
      drift = 0;
      override apply(votes: number) {
        const count = super.apply(votes);
        if (count > LONG) this.drift = Math.random();
        return count;
      }
    }
    const { kind, message } = await failureOf(() => new Drifting());
    expect(kind).toBe('time-or-chance');
    expect(message).toContain('`drift` differs');
  });

  it('reports a command that throws, with a reproduction that needs no cluster', async () => {
    class Short extends Counting {
      override apply(votes: number) {
        if (this.count === LONG) throw new Error('full');
        return super.apply(votes);
      }
    }
    const { kind, message } = await failureOf(() => new Short());
    expect(kind).toBe('throws');
    expect(message).toContain('A single state machine reproduces the failure');
  });
});

it('underFaults reports a command that is too large for the log', async () => {
  const commands = fc.constant('x'.repeat(17 * 1024 * 1024) as never);
  const { kind, message } = await failureOf(() => new Votes(), { commands });
  expect(kind).toBe('command-refused');
  expect(message).toMatch(/it is \d+ bytes long, but a replica accepts at most 16777216/);
});

it('underFaults sends a cluster fewer commands when they are large, so that the run takes no longer', async () => {
  const commands = fc.constant('x'.repeat(1024 * 1024));
  class Lengths extends Votes {
    override apply(text: never) {
      return super.apply((text as string).length);
    }
  }
  const tried = await underFaults({
    stateMachine: () => new Lengths(),
    commands: commands as never,
    seed: 1,
    runs: 1,
  });
  expect(tried.commands).toBeGreaterThan(0);
  expect(tried.commands).toBeLessThanOrEqual(8);
});

it('underFaults tests a state machine with a large state at least once with a snapshot, however small the time budget is', async () => {
  class Shop {
    readonly stock = new Map(Array.from({ length: 50_000 }, (_, at) => [`article ${at}`, 10]));
    orders = 0;
    apply(article: string) {
      this.stock.set(article, (this.stock.get(article) ?? 0) - 1);
      this.orders += 1;
      return this.orders;
    }
    query(article: string) {
      return this.stock.get(article);
    }
    snapshot() {
      return [Buffer.from(JSON.stringify([...this.stock]))];
    }
    async restore(chunks: AsyncIterable<Uint8Array>) {
      const text = await textOf(chunks);
      this.stock.clear();
      for (const [name, left] of JSON.parse(text)) this.stock.set(name, left);
    }
  }
  const article = fc.nat(49_999).map((at) => `article ${at}`);
  const options = { stateMachine: () => new Shop(), commands: article, queries: article, runs: 0, seed: 5 };
  const failure = await briefly(options).then(
    () => null,
    (error: unknown) => error as StateMachineAtFault,
  );
  expect(failure?.message).toMatch(/a snapshot after \d commands? does not restore `orders`/);
  const [, replay = ''] = /replay: '(alone:5:.*)'/.exec(failure?.message ?? '') ?? [];
  await expect(underFaults({ ...options, replay, timeMs: 60_000 })).rejects.toMatchObject({
    kind: failure?.kind,
  });
});

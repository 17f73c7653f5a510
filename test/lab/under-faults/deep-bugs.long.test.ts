import { setImmediate as immediate, scheduler } from 'node:timers/promises';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { fc, underFaults } from '../../../lab/index.ts';
import { print } from '../../../lab/user-tests/search/print.ts';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import { decodeItems, encodeItems } from '../../../src/index.ts';

/** A replay runs its one case whatever the time, and with no time nothing is shrunk. */
const replayed = (replay: string, options: object) =>
  underFaults({ replay: withRelease(replay), timeMs: 1, ...options } as never);

class Orders {
  orders: { size: number }[] = [];
  apply(size: number): unknown {
    return this.orders.push({ size });
  }
  query(): unknown {
    return this.orders.length;
  }
  snapshot(): Iterable<Uint8Array> {
    return encodeItems(this.orders);
  }
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.orders = await decodeItems(chunks);
  }
}

describe('with a large state, underFaults', () => {
  const LIMIT = 500;
  const large = (Machine: typeof Orders, more = {}) =>
    replayed('large:1:600', { stateMachine: () => new Machine(), commands: fc.nat(), ...more });
  const beyondLimit = (act: (orders: Orders['orders']) => unknown) =>
    class extends Orders {
      override apply(size: number) {
        if (this.orders.length > LIMIT) act(this.orders);
        return super.apply(size);
      }
    };
  const Evicts = beyondLimit((orders) => orders.splice(Math.random() * LIMIT, 1));
  class WithoutSnapshots extends Evicts {
    override snapshot = undefined;
    override restore = undefined;
  }
  class OnePage extends Orders {
    override snapshot() {
      return encodeItems(this.orders.slice(0, LIMIT));
    }
  }
  class DatedOnce extends Orders {
    override apply(size: number) {
      return super.apply(size) === LIMIT ? Date.now() : 0;
    }
  }
  class KeepsOverflow extends Orders {
    override async restore(chunks: AsyncIterable<Uint8Array>) {
      this.orders.splice(0, LIMIT, ...(await decodeItems(chunks)));
    }
  }
  class Sweeps extends Orders {
    #count = 0;
    override apply(size: number) {
      if (++this.#count % 350 === 0) this.orders.shift();
      return super.apply(size);
    }
  }

  it.each([
    ['snapshot-forgets', OnePage, {}],
    ['snapshot-forgets', Sweeps, {}],
    ['restore-keeps', KeepsOverflow, {}],
    ['time-or-chance', DatedOnce, {}],
    [
      'time-or-chance',
      beyondLimit((orders) => orders.length === 550 && orders.push({ size: Date.now() })),
      {},
    ],
    ['snapshot-late', beyondLimit(([oldest]) => (oldest.size += 1)), {}],
    ['time-or-chance', Evicts, {}],
    ['time-or-chance', WithoutSnapshots, {}],
    ['throws', beyondLimit(() => JSON.parse('')), {}],
    ['invariant', Orders, { invariant: ({ orders }: Orders) => orders.length <= LIMIT }],
  ])('reports %s (case %#)', async (kind, Machine, more) => {
    await expect(large(Machine, more)).rejects.toMatchObject({ kind });
  });

  it.each([
    ['a key', fc.uuid()],
    ['a record', fc.record({ kind: fc.constant('has'), id: fc.uuid() })],
  ])('asks a private state for the keys of its commands, if a query is %s', async (_, queries) => {
    const asked = new Set();
    class Members {
      #ids = new Set();
      apply({ id }) {
        this.#ids.add(id);
      }
      query(query) {
        asked.add(query.kind ?? typeof query);
        return this.#ids.has(query.id ?? query);
      }
      snapshot() {
        return encodeItems([...this.#ids].slice(0, LIMIT));
      }
      async restore(chunks) {
        this.#ids = new Set(await decodeItems(chunks));
      }
    }
    const commands = fc.record({ kind: fc.constant('add'), age: fc.nat(), id: fc.uuid() });
    await expect(large(Members, { commands, queries })).rejects.toThrow('not restore the result of query(');
    expect(asked.size).toBe(1);
  });

  it('passes a state machine that counts its snapshots', async () => {
    class Counts extends Orders {
      snapshots = 0;
      override snapshot() {
        this.snapshots += 1;
        return super.snapshot();
      }
    }
    await expect(large(Counts)).resolves.toMatchObject({ clusters: 0 });
  });

  it('runs by default, finds the size at which a bug begins, and keeps its report short', async () => {
    const options = {
      stateMachine: () => new OnePage(),
      commands: fc.nat(),
      seed: 1,
      runs: 0,
      timeMs: 600_000,
    };
    const { message } = await underFaults(options).catch((error) => error);
    expect(message).toContain(`replay: 'large:1:${LIMIT + 1}/t0#`);
    expect(message.split('\n').length).toBeLessThan(50);
  });
});

describe('a snapshot walk', () => {
  it('finds the one command that changes an item in place', async () => {
    class Amends extends Orders {
      override apply(size: number) {
        if (this.orders.length === 37) this.orders[36].size += 1;
        return super.apply(size);
      }
    }
    await expect(
      replayed('walk:1', { stateMachine: () => new Amends(), commands: fc.nat() }),
    ).rejects.toThrow(/after 37 commands includes changes from later commands.*replay: 'walk:1\//s);
  });

  class Total {
    #value = 0;
    add(amount: number) {
      this.#value += amount;
      return this.#value;
    }
  }
  /** A restore adds the prices up again, which rounds differently than the running total did. */
  const basket = (show: (total: number) => unknown) => () => {
    let prices = new Map();
    let total = new Total();
    return {
      apply([item, cents]) {
        total.add(cents / 100 - (prices.get(item) ?? 0));
        prices.set(item, cents / 100);
      },
      query: (item: number) => (item === 27 ? show(total.add(0)) : prices.get(item)),
      snapshot: () => encodeItems(prices),
      async restore(chunks) {
        [prices, total] = [await decodeItems(chunks, { into: new Map() }), new Total()];
        for (const price of prices.values()) total.add(price);
      },
    };
  };
  const options = { commands: fc.tuple(fc.nat(5), fc.nat(9999)), queries: fc.nat(50) };

  it('follows a difference in private state to the query that shows it', async () => {
    const stateMachine = basket((total) => total);
    await expect(replayed('walk:1', { ...options, stateMachine })).rejects.toThrow(/query\(27\)/);
  });

  it('accepts a difference in private state that nothing shows', async () => {
    const stateMachine = basket((total) => Math.round(total * 100));
    await expect(replayed('walk:1', { ...options, stateMachine })).resolves.toMatchObject({ clusters: 0 });
  });
});

describe('a large table outside the state machine', () => {
  const tableOf = () => Array.from({ length: 1000 }, (_, cents) => ({ cents }));
  const run = (stateMachine) =>
    underFaults({ stateMachine, commands: fc.nat(9), seed: 1, runs: 0, timeMs: 600_000 });

  it('is not printed for each sequence', async () => {
    const prices = tableOf();
    let prints = 0;
    Object.defineProperty(prices[0], Symbol.toStringTag, { get: () => void ++prints });
    const stateMachine = () => ({ prices, apply: (item) => prices[item].cents, query: () => null });
    await expect(run(stateMachine)).resolves.toMatchObject({ sequences: 200 });
    expect(prints).toBeGreaterThan(0);
    expect(prints).toBeLessThan(10);
  });

  it('is still reported if a command changes it', async () => {
    const prices = tableOf();
    const stateMachine = () => ({ apply: (item) => void ++prices[item].cents, query: () => null });
    await expect(run(stateMachine)).rejects.toMatchObject({ kind: 'effect-outside' });
  });
});

it.each(['x', ' ', '\\\'"`'])('a megabyte of %j is printed', (part) => {
  const text = part.repeat(1_000_000 / part.length);
  expect(print({ text, absent: undefined }) === print({ text })).toBe(true);
});

describe('a query that yields to the event loop', () => {
  const counter = (read) => () => ({
    count: 0,
    apply() {
      this.count += 1;
    },
    query() {
      return read(this);
    },
  });
  const options = { commands: fc.constant(1), faults: [] };

  it.each([
    ['the global setImmediate', () => new Promise((resolve) => setImmediate(resolve))],
    ['the promise of setImmediate', () => immediate()],
    ['a setImmediate that was promisified before the test', promisify(setImmediate)],
    ['scheduler.yield', () => scheduler.yield()],
  ])('passes with %s', async (_, pause) => {
    const stateMachine = counter(async ({ count }) => {
      for (let slice = 0; slice < 5; slice += 1) await pause();
      return count;
    });
    const { commands } = await replayed('cluster:1:500', { ...options, stateMachine });
    expect(commands).toBeGreaterThan(10);
  });

  it('fails if it mixes two states', async () => {
    const stateMachine = counter(async (state) => {
      const before = state.count;
      for (let slice = 0; slice < 20; slice += 1) await new Promise((resolve) => setImmediate(resolve));
      return state.count - before;
    });
    await expect(replayed('cluster:1:500', { ...options, stateMachine })).rejects.toMatchObject({
      kind: 'lost-or-late',
    });
  });
});

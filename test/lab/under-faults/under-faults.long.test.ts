import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Order, Inventory as Sound } from '../../../examples/inventory/inventory.ts';
import { StateMachineAtFault, underFaults } from '../../../lab/index.ts';
import { CommandRefused } from '../../../src/index.ts';
import { textOf } from '../../support/chunks.ts';

/**
 * The inventory's interface with loose result types, because the buggy subclasses below return other values.
 */
interface LooselyTyped extends Pick<Sound, 'stock' | 'reserved' | 'bySku'> {
  apply(order: Order): unknown;
  query(): unknown;
  snapshot(): Iterable<Uint8Array>;
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>;
}
class Inventory extends (Sound as new () => LooselyTyped) {}

const orders: fc.Arbitrary<Order> = fc.record({
  kind: fc.constantFrom('reserve', 'release'),
  sku: fc.constantFrom('a', 'b'),
  n: fc.nat(5),
});

const invariant = (inventory: Inventory) => inventory.reserved <= inventory.stock;

async function failureOf(
  stateMachine: () => Inventory,
  more: Partial<Parameters<typeof underFaults<Inventory>>[0]> = {},
): Promise<StateMachineAtFault> {
  const failure = await underFaults({ stateMachine, commands: orders, invariant, seed: 7, ...more }).then(
    (report) => report,
    (error: unknown) => error,
  );
  if (!(failure instanceof StateMachineAtFault))
    throw new Error(`expected a failure, but the test passed: ${JSON.stringify(failure)}`);
  return failure;
}

/** A time budget that is never used up, so that the work done does not depend on the machine's speed. */
const UNLIMITED_MS = 3_600_000;

const sent: Order[] = [];

class RandomResult extends Inventory {
  override apply(order: Order) {
    super.apply(order);
    return Math.random() < 0.5;
  }
}
class Dated extends Inventory {
  changedAt = 0;
  override apply(order: Order) {
    this.changedAt = Date.now();
    return super.apply(order);
  }
}
class Forgetful extends Inventory {
  override async restore(chunks: AsyncIterable<Uint8Array>) {
    await super.restore(chunks);
    this.reserved = 0;
  }
}
class Late extends Inventory {
  override *snapshot() {
    yield* super.snapshot();
  }
}
/** A node copies only plain data for its caller. */
class View {
  stock;
  constructor(stock) {
    this.stock = stock;
  }
}
class Open extends Inventory {
  override query() {
    return new View(this.bySku);
  }
}
class Given extends Inventory {
  override apply(order: Order) {
    super.apply(order);
    return new View(this.bySku);
  }
}
class Sorted extends Inventory {
  override apply(order: Order) {
    super.apply(order);
    return [...this.bySku.keys()][0];
  }
  override async restore(chunks: AsyncIterable<Uint8Array>) {
    await super.restore(chunks);
    this.bySku = new Map([...this.bySku].sort());
  }
}
class Sending extends Inventory {
  override apply(order: Order) {
    sent.push(order);
    return super.apply(order);
  }
}
class Hasty extends Inventory {
  override apply(order: Order) {
    this.reserved += order.n;
    if (this.reserved > this.stock) throw new CommandRefused('sold out');
    return this.reserved;
  }
}
class Throwing extends Inventory {
  override apply(order: Order) {
    this.reserved += order.n;
    if (this.reserved > this.stock) throw new Error('sold out');
    return this.reserved;
  }
}
class Waiting extends Inventory {
  override async apply(order: Order) {
    await new Promise((resolve) => setTimeout(resolve, 1));
    return super.apply(order);
  }
}
class Keeping extends Inventory {
  override async restore(chunks: AsyncIterable<Uint8Array>) {
    const before = this.bySku;
    await super.restore(chunks);
    this.bySku = new Map([...before, ...this.bySku]);
  }
}
class Overselling extends Inventory {
  override apply({ kind, sku, n }: Order) {
    const held = this.bySku.get(sku) ?? 0;
    const change = kind === 'reserve' ? n : -Math.min(n, held);
    this.bySku.set(sku, held + change);
    this.reserved += change;
    return this.reserved;
  }
}
/** A state machine that returns random results once it has applied more than `limit` commands. */
class RandomAfterLimit extends Inventory {
  count = 0;
  readonly #limit: number;
  constructor(limit: number) {
    super();
    this.#limit = limit;
  }
  override apply(order: Order) {
    const result = super.apply(order);
    this.count += 1;
    return this.count > this.#limit ? Math.random() : result;
  }
  override snapshot() {
    return [Buffer.from(JSON.stringify([this.count, this.reserved, ...this.bySku]))];
  }
  override async restore(chunks: AsyncIterable<Uint8Array>) {
    const [count, reserved, ...bySku] = JSON.parse(await textOf(chunks));
    Object.assign(this, { count, reserved, bySku: new Map(bySku) });
  }
}

describe('underFaults', () => {
  it('passes a correct state machine with the documented amount of work', async () => {
    const report = await underFaults({ stateMachine: () => new Inventory(), commands: orders, invariant });
    expect(report).toMatchObject({ sequences: 200, clusters: 3 });
  });

  it('passes a correct state machine and reports how much it tested', async () => {
    const report = await underFaults({
      stateMachine: () => new Inventory(),
      commands: orders,
      invariant,
      seed: 1,
      runs: 3,
      timeMs: UNLIMITED_MS,
    });
    expect(report.sequences).toBeGreaterThan(10);
    expect(report.clusters).toBe(3);
    expect(report.commands).toBeGreaterThan(50);
    expect(report.faults).toBeGreaterThan(0);
  });

  it.each([
    [
      'time-or-chance',
      RandomResult,
      /calls Math\.random\(\), at RandomResult\.apply .*under-faults\.long\.test\.ts:\d+/,
    ],
    ['time-or-chance', Dated, /`changedAt` differs .* calls Date\.now\(\), at Dated\.apply/],
    ['snapshot-forgets', Forgetful, /a snapshot after \d commands? does not restore `reserved`/],
    ['snapshot-late', Late, /includes changes from later commands if it is read late/],
    ['shared-result', Open, /query\(\) returned .* it is part of the state\. Return a copy/],
    [
      'shared-result',
      Given,
      /mutating the result of apply\(\) changes .* the state machine still uses the returned object\. Return a copy/,
    ],
    [
      'snapshot-reordered',
      Sorted,
      /restores `bySku` in a different order, and apply\(\) depends on that order/,
    ],
    ['effect-outside', Sending, /apply\(\) changes `sent`, which is outside the state machine/],
    [
      'half-done',
      Hasty,
      /was refused after it had already changed `reserved`: validate the command before changing any state/,
    ],
    [
      'throws',
      Throwing,
      /threw Error: sold out after it had changed `reserved`, which leaves the command partly applied/,
    ],
    ['waits', Waiting, /apply\(.*\) waits for something outside the simulation/],
    ['restore-keeps', Keeping, /restore\(\) keeps part of the previous state: `bySku`/],
    ['invariant', Overselling, /the invariant is broken, after \{ kind: 'reserve'/],
  ] as const)(
    'reports a bug of kind %s in %o, with a replay string that reproduces it',
    async (kind, Machine, pattern) => {
      const failure = await failureOf(() => new Machine());
      expect(failure.kind).toBe(kind);
      expect(failure.message).toMatch(pattern);
      const [, replay] = /replay: '(.*)'/.exec(failure.message) ?? [];
      const again = await failureOf(() => new Machine(), { seed: 8, replay: replay ?? 'none' });
      expect(again.kind).toBe(kind);
    },
  );

  it('compares the results of the state machine with those of a reference model', async () => {
    class Doubling {
      #reserved = 0;
      apply({ kind, n }: Order) {
        this.#reserved += kind === 'reserve' ? n : -n;
        return { reserved: Math.max(0, this.#reserved) };
      }
    }
    const failure = await failureOf(() => new Inventory(), { model: () => new Doubling() });
    expect(failure.kind).toBe('model');
    expect(failure.message).toMatch(/apply\(.*\) returned .*; the model returns/);
  });

  it('finds a bug that needs more commands than a random sequence has', async () => {
    const failure = await failureOf(() => new RandomAfterLimit(130), { runs: 0, timeMs: UNLIMITED_MS });
    expect(failure.message).toMatch(/calls Math\.random\(\).*replay: 'large:/s);
  });

  it('finds such a bug in a cluster too', async () => {
    const failure = await failureOf(() => new RandomAfterLimit(30), {
      replay: 'cluster:1',
      timeMs: UNLIMITED_MS,
    });
    expect(failure.message).toMatch(/calls Math\.random\(\)/);
    expect(failure.message).toContain("replay: 'cluster:");
  });

  it('gives the same report for the same seed', async () => {
    const options = { commands: orders, seed: 42, runs: 2, timeMs: UNLIMITED_MS };
    const tried = () => underFaults({ ...options, stateMachine: () => new Inventory() });
    expect(await tried()).toEqual(await tried());
  });

  it('restores the global clock, random and timer functions afterwards', async () => {
    const before = [Date, Math.random, setTimeout, clearTimeout, Object.hasOwn(performance, 'now')];
    await underFaults({ stateMachine: () => new Inventory(), commands: orders, timeMs: 100, runs: 1 });
    expect([Date, Math.random, setTimeout, clearTimeout, Object.hasOwn(performance, 'now')]).toEqual(before);
  });

  it('rejects a malformed replay string', async () => {
    const options = { stateMachine: () => new Inventory(), commands: fc.constant({} as Order) };
    await expect(underFaults({ ...options, replay: 'yesterday' })).rejects.toThrow(/replay: expected/);
  });
});

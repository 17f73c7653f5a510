import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual, promisify } from 'node:util';
import type { TimedMeta } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { coordinate } from '../../examples/orders/coordinator.ts';
import {
  isFinished,
  type Order,
  type OrderCommand,
  Orders,
  type Work,
} from '../../examples/orders/orders.ts';
import { type Step, Stock, type StockCommand } from '../../examples/orders/stock.ts';
import { runs } from '../runs.ts';
import { correctParts, KEEP_MS, OrdersWorld, type Parts, SUPPLY } from './orders-world.ts';

const machinesOf = (world: OrdersWorld, id = 'n1'): (Orders | Stock)[] =>
  [...(world.machines.get(id) ?? [])].sort(([a], [b]) => a.localeCompare(b)).map(([, machine]) => machine);

const ordersOf = (world: OrdersWorld): Order[] =>
  machinesOf(world).flatMap((machine) => (machine instanceof Orders ? [...machine.orders.values()] : []));

/** Runs the shop under faults, gives it 15 s without faults to finish its orders, and returns what is wrong. */
async function violationsIn(world: OrdersWorld): Promise<string[]> {
  await world.run();
  const areReplicasEqual = (): boolean => {
    const [first, ...others] = [...world.machines.keys()].map((id) =>
      machinesOf(world, id).map((machine) => `${machine.snapshot()}`),
    );
    return others.every((other) => isDeepStrictEqual(other, first));
  };
  for (let step = 0; step < 30; step += 1) {
    await world.advance(500);
    if (ordersOf(world).every(isFinished) && areReplicasEqual()) break;
  }
  const orders = ordersOf(world);
  const violations = [...world.surprises];
  if (!areReplicasEqual()) violations.push('the replicas differ');
  for (const order of orders)
    if (!isFinished(order)) violations.push(`unfinished order: ${JSON.stringify(order)}`);

  for (const { customer, key, items, ids, isPaid } of world.purchases) {
    const [order, ...others] = orders.filter((one) => one.customer === customer && one.key === key);
    if (others.length > 0 || ids.size > 1) violations.push(`duplicate order: ${key} of ${customer}`);
    else if (!isDeepStrictEqual(order?.items, items)) violations.push(`lost order: ${key} of ${customer}`);
    else if (isPaid !== (order?.state === 'confirmed'))
      violations.push(`${isPaid ? 'paid' : 'unpaid'} order is ${order?.state}: ${key} of ${customer}`);
  }

  const soldItems = orders.flatMap(({ state, items }) => (state === 'confirmed' ? items : []));
  for (const [sku, supply] of Object.entries(SUPPLY)) {
    const sold = soldItems.reduce((sum, item) => sum + (item.sku === sku ? item.quantity : 0), 0);
    const levels = machinesOf(world).flatMap((one) =>
      one instanceof Stock ? (one.levels.get(sku) ?? []) : [],
    );
    if (sold > supply) violations.push(`oversold: ${sold} of ${sku}`);
    if (!isDeepStrictEqual(levels, [{ available: supply - sold, held: 0, sold }]))
      violations.push(`wrong stock: ${sku} is ${JSON.stringify(levels)}, but orders bought ${sold}`);
  }
  return violations;
}

type Reservation = Parameters<Stock['step']>[1];

/** Each bug, with the violation that it must cause. */
const bugs: [string, RegExp, Partial<Parts>][] = [
  [
    'a cancel that overtakes its try is not recorded',
    /wrong stock/,
    {
      Stock: class extends Stock {
        override step(step: Step, before: Reservation) {
          return step.type === 'cancel' && before === undefined
            ? (undefined as never)
            : super.step(step, before);
        }
      },
    },
  ],
  [
    'a repeated confirm sells the stock again',
    /wrong stock/,
    {
      Stock: class extends Stock {
        override step(step: Step, before: Reservation) {
          return super.step(step, step.type === 'confirm' && before === 'sold' ? 'held' : before);
        }
      },
    },
  ],
  [
    'a step of a forgotten order is carried out',
    /wrong stock/,
    {
      Stock: class extends Stock {
        override apply(command: StockCommand) {
          for (const ledger of this.ledgers.values()) ledger.floor = 0;
          return super.apply(command);
        }
      },
    },
  ],
  [
    'the timer cancels an order that is being confirmed',
    /paid order is cancel/,
    {
      Orders: class extends Orders {
        override onTimer(order: Order, meta: TimedMeta) {
          super.onTimer(order.state === 'confirming' ? { ...order, state: 'reserved' } : order, meta);
        }
      },
    },
  ],
  [
    'the idempotency key is ignored',
    /duplicate order/,
    {
      Orders: class extends Orders {
        override apply(command: OrderCommand, meta: TimedMeta) {
          this.idsByKey.clear();
          return super.apply(command, meta);
        }
      },
    },
  ],
  [
    'a new coordinator ignores the orders of its predecessor',
    /unfinished order/,
    {
      coordinate: (node, options) =>
        node.whileLeader(async (leadership) => {
          const query = () => node.read({ type: 'work' }, { consistency: 'local' }) as Promise<Work>;
          const inherited = new Set((await query()).orders.map(({ id }) => id));
          const forgetful = {
            group: node.group,
            propose: node.propose.bind(node),
            whileLeader: (work: (given: typeof leadership) => unknown) => work(leadership),
            read: async () => {
              const { floor, orders } = await query();
              return { floor, orders: orders.filter(({ id }) => !inherited.has(id)) };
            },
          };
          await coordinate(forgetful as never, options);
        }),
    },
  ],
];

describe('the orders example under faults', () => {
  it('loses no stock, sells none twice, and finishes every order', async () => {
    const occurred = new Set<string>();
    const expected = [
      ...['crash', 'power loss', 'partition', 'lossy links', 'death before a step', 'death after a step'],
      ...['late duplicate', 'delayed step', 'lost answer', 'payment refused: expired'],
      ...['confirmed', 'sold-out', 'expired'],
    ];
    const missing = (): string[] => expected.filter((one) => !occurred.has(one));
    for (let seed = 1; seed <= runs(2) || (missing().length > 0 && seed <= 20); seed += 1) {
      const world = new OrdersWorld(seed, correctParts);
      expect(await violationsIn(world), `seed ${seed}`).toEqual([]);
      for (const one of world.occurred) occurred.add(one);
      for (const { reason, state } of ordersOf(world)) occurred.add(reason ?? state);
      if (seed > 1) continue;
      await world.advance(KEEP_MS + 1000);
      expect(ordersOf(world)).toEqual([]);
    }
    expect(missing()).toEqual([]);
  });

  it.each(bugs)('fails if %s', async (_, violation, parts) => {
    let violations = '';
    for (let seed = 1; seed <= 20 && !violation.test(violations); seed += 1)
      violations = (await violationsIn(new OrdersWorld(seed, { ...correctParts, ...parts }))).join('\n');
    expect(violations).toMatch(violation);
  });
});

it('the demonstration of the shop confirms one order and cancels two', async () => {
  const main = fileURLToPath(new URL('../../dist/examples/orders/main.js', import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, [main]);
  const readme = await readFile(new URL('../../examples/orders/README.md', import.meta.url), 'utf8');
  expect(readme.replaceAll('\r\n', '\n')).toContain(`\`\`\`\n${stdout}\`\`\``);
});

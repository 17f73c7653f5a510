import { CommandRefused, type TimedMeta } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { type Order, type OrderCommand, Orders, type Work } from '../../examples/orders/orders.ts';
import { type Step, Stock } from '../../examples/orders/stock.ts';

const meta: TimedMeta = { index: 1, term: 1, time: 0, timers: { set() {}, cancel() {} }, emit: () => 0 };
const item = { sku: 'raft', quantity: 2 };
const place = { type: 'place', customer: 'ada', key: 'k', items: [item], payWithinMs: 1000 } as const;
const pay = { type: 'pay', customer: 'ada', id: 1 } as const;
const reserved = { type: 'report', id: 1, state: 'reserving', ok: true } as const;

/** Returns the result of a command, or the reason for its refusal. */
function outcomeOf(machine: Orders | Stock, command: unknown): unknown {
  try {
    return machine.apply(command as never, meta);
  } catch (error) {
    if (error instanceof CommandRefused) return error.details;
    throw error;
  }
}

function ordersAfter(...inputs: (OrderCommand | 'timer')[]): Orders {
  const orders = new Orders();
  for (const input of inputs) {
    if (input === 'timer') orders.onTimer(orders.orders.get(1) as Order, meta);
    else orders.apply(input, meta);
  }
  return orders;
}

describe('the orders of the example', () => {
  it('answer a repeated key with the first order, and refuse it with another body', () => {
    const orders = ordersAfter(place);
    expect(outcomeOf(orders, { ...place, items: [{ quantity: 2, sku: 'raft' }] })).toMatchObject({ id: 1 });
    expect(outcomeOf(orders, { ...place, items: [{ ...item, quantity: 3 }] })).toBe('key-reused');
    expect(outcomeOf(orders, { ...place, payWithinMs: 1 })).toBe('key-reused');
    expect(outcomeOf(orders, { ...place, customer: 'bob' })).toMatchObject({ id: 2 });
  });

  it('let the first of a payment and the timer decide', () => {
    expect(outcomeOf(ordersAfter(place, reserved, pay, 'timer'), pay)).toMatchObject({ state: 'confirming' });
    expect(outcomeOf(ordersAfter(place, reserved, 'timer'), pay)).toBe('expired');
    expect(outcomeOf(ordersAfter(place, 'timer', reserved), pay)).toBe('expired');
    expect(outcomeOf(ordersAfter(place), pay)).toBe('not-reserved');
    expect(outcomeOf(ordersAfter(place, reserved), { ...pay, customer: 'bob' })).toBe('unknown');
  });

  it('stay within ordersMax of the oldest unfinished order, even if later ones are forgotten', () => {
    const orders = new Orders({ ordersMax: 2 });
    const finish = (id: number): void => {
      orders.apply({ type: 'report', id, state: 'reserving', ok: false }, meta);
      orders.apply({ type: 'report', id, state: 'cancelling', ok: true }, meta);
      orders.onTimer(orders.orders.get(id) as Order, meta);
    };
    for (const key of ['a', 'b']) orders.apply({ ...place, key }, meta);
    finish(2);
    expect([orders.orders.size, orders.idsByKey.size]).toEqual([1, 1]);
    expect(outcomeOf(orders, { ...place, key: 'c' })).toBe('full');
    finish(1);
    expect((orders.query({ type: 'work' }) as Work).floor).toBe(3);
    expect(outcomeOf(orders, { ...place, key: 'b' })).toMatchObject({ id: 3 });
  });

  it('count finished orders towards ordersMax while they are kept', () => {
    const orders = new Orders({ ordersMax: 1 });
    for (const command of [place, reserved, pay, { ...reserved, state: 'confirming' } as const])
      orders.apply(command, meta);
    expect(outcomeOf(orders, { ...place, key: 'other' })).toBe('full');
    expect(outcomeOf(orders, place)).toMatchObject({ state: 'confirmed' });
  });

  it('refuse invalid commands', () => {
    const changes = [
      { key: '' },
      { customer: 1 },
      { items: [] },
      { items: [null] },
      { payWithinMs: Number.NaN },
    ];
    for (const command of [null, {}, ...changes.map((change) => ({ ...place, ...change }))])
      expect(outcomeOf(new Orders(), command)).toBe('invalid');
  });
});

describe('the stock of the example', () => {
  const step = (type: Step['type'], id = 1, floor = 1): Step => ({
    type,
    ...item,
    source: 'o',
    id,
    line: 0,
    floor,
  });
  const stockOf = (quantity: number): Stock => {
    const stock = new Stock();
    stock.apply({ type: 'add', sku: 'raft', quantity });
    return stock;
  };

  it.each([
    ['try try', [true, true], { available: 1, held: 2, sold: 0 }],
    [
      'try confirm confirm try cancel',
      [true, true, true, true, 'conflict'],
      { available: 1, held: 0, sold: 2 },
    ],
    [
      'try cancel cancel try confirm',
      [true, true, true, false, 'conflict'],
      { available: 3, held: 0, sold: 0 },
    ],
    ['cancel try', [true, false], { available: 3, held: 0, sold: 0 }],
    ['confirm', ['conflict'], { available: 3, held: 0, sold: 0 }],
  ])('moves at most once in each direction for: %s', (types, outcomes, level) => {
    const stock = stockOf(3);
    expect(types.split(' ').map((type) => outcomeOf(stock, step(type as never)))).toEqual(outcomes);
    expect(stock.query('raft')).toEqual(level);
  });

  it('holds the last items, and no more', () => {
    const stock = stockOf(2);
    expect([stock.apply(step('try', 1)), stock.apply(step('try', 2))]).toEqual([true, false]);
  });

  it("forgets the orders below a source's floor, and ignores their late steps", () => {
    const stock = stockOf(10);
    for (let id = 1; id <= 100; id += 1) stock.apply(step('cancel', id, id));
    expect(Object.keys(stock.ledgers.get('o')?.orders ?? {})).toEqual(['100']);
    stock.apply(step('cancel', 101, 50));
    expect(stock.apply(step('try', 99))).toBe(false);
    expect(stock.apply({ ...step('try', 99), source: 'other' })).toBe(true);
  });

  it('refuses invalid commands', () => {
    const changes = [{ type: 'sell' }, { quantity: -1 }, { id: '1' }, { line: null }, { floor: 2 }];
    for (const command of [null, ...changes.map((change) => ({ ...step('try'), ...change }))])
      expect(outcomeOf(new Stock(), command)).toBe('invalid');
  });
});

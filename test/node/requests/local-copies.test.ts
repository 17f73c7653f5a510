import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import { copyPlain } from '../../../src/common/plain-copy.ts';
import { CoordinationMachine } from '../../../src/coordination/index.ts';
import { CommandRefused, hooks } from '../../../src/index.ts';
import { pluginOf } from '../../../src/node/runtime/plugin.ts';
import { sqlDatabase, sqliteStateMachine } from '../../../src/sqlite/index.ts';
import { shop } from '../../definition/writes/shop.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

function seats() {
  const state = { prices: [] };
  return {
    apply(price) {
      if (price < 0) throw new CommandRefused('too low', state);
      state.prices.push(price);
      return state;
    },
    query: (isLater) => (isLater ? Promise.resolve(state) : state),
  };
}

it.each(['leader', 'follower'])('a caller on the %s cannot change the state through what it gets', (role) => {
  const cluster = new VirtualCluster(seats);
  cluster.options = { forwardProposals: true };
  return cluster.play(async () => {
    await cluster.startAll();
    const node = cluster[role];
    const results = await Promise.all([node.propose(1), node.propose(2)]);
    expect(results).toEqual([{ prices: [1] }, { prices: [1, 2] }]);
    const details = await node.propose(-1).catch((error) => error.details);
    for (const got of [...results, details, await node.read(false), await node.read(true)])
      got.prices.push(99);
    for (const one of cluster.nodes) expect(await one.read(false)).toEqual({ prices: [1, 2] });
    await cluster.close();
  });
});

it('a copy keeps types, cycles and instances, and shares no plain data', () => {
  class Money {}
  const row = JSON.parse('{"__proto__": {"a": 1}}');
  const value = {
    map: new Map([['row', row]]),
    set: new Set([row]),
    list: [new Date(5), Buffer.of(1), Uint8Array.of(2), Object.create(null)],
    money: new Money(),
  };
  row.owner = value;
  const copy = copyPlain(value);
  expect(copy).toStrictEqual(value);
  const copied = copy.map.get('row');
  expect([copied === row, copied.owner === copy, copy.set.has(copied), copy.money === value.money]).toEqual([
    false,
    true,
    true,
    true,
  ]);
  expect(Object.values(copied)[0]).not.toBe(Object.values(row)[0]);
  expect(copy.list.filter((item) => value.list.includes(item))).toEqual([]);
});

it('a list of 100,000 links is copied', () => {
  let list = null;
  for (let left = 100_000; left > 0; left -= 1) list = { next: list };
  expect(copyPlain(list).next === list.next).toBe(false);
});

it('an instance keeps its methods if its prototype has no constructor', () => {
  const price = Object.assign(Object.create({ plus: () => 3 }), { digits: [1] });
  const copy = copyPlain({ price, seats: ['a1'].values() });
  expect([copy.price.plus(), [...copy.seats]]).toEqual([3, ['a1']]);
});

it('a result with a part that cannot be read stops no replica', () => {
  // Immer revokes the proxies of a draft once its recipe has ended.
  const { proxy: draft, revoke } = Proxy.revocable({}, {});
  revoke();
  const cluster = new VirtualCluster(() => ({ apply: (id) => ({ id, draft }), query: () => ({ draft }) }));
  return cluster.play(async () => {
    await cluster.startAll();
    expect((await cluster.leader.propose(1)).id).toBe(1);
    expect((await cluster.leader.read()).draft === draft).toBe(true);
    await cluster.close();
  });
});

it('a subclass of CoordinationMachine still has its answers copied', () => {
  class Extended extends CoordinationMachine {
    state = { prices: [1] };
    query() {
      return this.state;
    }
  }
  const cluster = new VirtualCluster(() => new Extended());
  return cluster.play(async () => {
    await cluster.startAll();
    (await cluster.leader.read(['status'])).prices.push(99);
    expect(await cluster.leader.read(['status'])).toEqual({ prices: [1] });
    await cluster.close();
  });
});

const builtIn = [
  ['CoordinationMachine', () => new CoordinationMachine()],
  ['a definition', () => shop().create()],
  ['sqlDatabase', () => sqlDatabase({ directory: temporaryFolder() })],
  [
    'sqliteStateMachine',
    () =>
      sqliteStateMachine({
        directory: temporaryFolder(),
        connect: (path) => new DatabaseSync(path),
        apply() {},
        query() {},
      }),
  ],
] as const;

it.each(builtIn)('only the unchanged state machine of %s needs no copies', (_, create) => {
  const machine = create();
  const { sharesNoState } = pluginOf(machine[hooks]);
  expect([machine, { ...machine }, Object.create(machine)].map(sharesNoState)).toEqual([true, false, false]);
  machine.query = () => null;
  expect(sharesNoState(machine)).toBe(false);
});

it.each(builtIn.slice(0, 2))(
  'a wrapper that takes the hooks of %s still has its answers copied',
  (_, create) => {
    const cluster = new VirtualCluster(() => {
      const inner = create();
      const state = { prices: [1] };
      return {
        [hooks]: inner[hooks],
        apply: (command, meta) => inner.apply(command, meta),
        query: () => state,
      };
    });
    return cluster.play(async () => {
      await cluster.startAll();
      (await cluster.leader.read(['status'])).prices.push(99);
      expect(await cluster.leader.read(['status'])).toEqual({ prices: [1] });
      await cluster.close();
    });
  },
);

it('a deeply frozen value is shared, also as a part of one that is copied', () => {
  const { freeze } = Object;
  const state = freeze({ rows: freeze([freeze({ id: 1, due: Temporal.PlainDate.from('2027-01-01') })]) });
  const answer = { state };
  expect([copyPlain(state) === state, copyPlain(answer) === answer]).toEqual([true, false]);
  expect(copyPlain(answer).state).toBe(state);
});

it.each([
  ['an object', {}],
  ['a date', Object.freeze(new Date(1))],
  ['a map', Object.freeze(new Map())],
  ['a set', Object.freeze(new Set())],
  ['bytes', Buffer.of(1)],
])('a frozen value is copied if it holds %s that can still change', (_, part) => {
  const { freeze } = Object;
  const shared = freeze({ id: 1 });
  const copy = copyPlain(freeze({ shared, list: freeze([part]) }));
  expect([copy.shared === shared, copy.list[0] === part, copy.list[0]]).toEqual([true, false, part]);
  const withGetter = freeze(Object.defineProperty({}, 'part', { get: () => part, enumerable: true }));
  expect(copyPlain(withGetter).part).not.toBe(part);
});

it('a frozen cycle and a frozen list of 100,000 links share nothing that can change', () => {
  const end = { count: 0 };
  const ring = { end };
  ring.next = Object.freeze({ next: ring });
  let list = end;
  for (let left = 100_000; left > 0; left -= 1) list = Object.freeze({ next: list });
  let copy = copyPlain(list);
  while (copy.next) copy = copy.next;
  expect([copy === end, copyPlain(Object.freeze(ring)).next.next.end === end]).toEqual([false, false]);
});

it("a copy keeps an array's own fields", () => {
  const rows = Object.assign(Array(100).fill(1), { count: 100 });
  expect(copyPlain(rows)).toStrictEqual(rows);
  const match = /(?<year>\d+)/.exec('in 2027');
  const copy = copyPlain(match);
  expect([[...copy], copy.index, copy.groups.year, copy.groups === match.groups]).toEqual([
    ['2027', '2027'],
    3,
    '2027',
    false,
  ]);
});

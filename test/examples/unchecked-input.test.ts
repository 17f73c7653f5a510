// The leader runs the schemas in `inputs`. These tests call the examples as a client that has no schemas.
import { defineStateMachine, RaftNode } from 'kontiki';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it, onTestFinished } from 'vitest';
import { Counters } from '../../examples/counters/counters.mjs';
import { machine as counter } from '../../examples/guide/counter.mjs';
import { theatre } from '../../examples/guide/theatre.ts';
import { theatre as theatre2 } from '../../examples/guide/theatre-2.ts';
import { Inventory } from '../../examples/inventory/inventory.ts';
import { Store } from '../../examples/kv/store.ts';
import { hotel } from '../../examples/typescript/hotel.ts';

const nothing = () => {};
const withoutSchemas = defineStateMachine({
  tables: {},
  commands: Object.fromEntries(['hold', 'confirm', 'cancel', 'sell', 'add'].map((name) => [name, nothing])),
});

async function open(stateMachine) {
  const node = await RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    storage: memoryStorage(),
    transport: memoryNetwork().transport('a'),
    stateMachine,
    forwardProposals: true,
  });
  onTestFinished(() => node.close());
  return node;
}

const STAY = { room: '101', guest: 'Ada', from: 1, nights: 2 };

it("the hotel's `hold` ignores the fields that a caller must not choose", async () => {
  const node = await open(hotel.create());
  const desk = hotel.bind(node);
  const confirmed = await desk.confirm((await desk.hold(STAY)).id);
  const stay = { ...STAY, room: '102', guest: 'Eve' };
  const held = await withoutSchemas.bind(node).hold({ ...stay, id: confirmed.id, price: 0, isPaid: true });
  expect(held).toEqual({ ...stay, id: 2, price: 160, state: 'held' });
  expect(await desk.booking(confirmed.id)).toEqual(confirmed);
});

it.each([
  ['hold', null],
  ['hold', { ...STAY, nights: -1 }],
  ['hold', { ...STAY, from: '2' }],
  ['confirm', [1]],
  ['cancel', [1]],
])('the hotel refuses %s(%j)', async (command, input) => {
  const node = await open(hotel.create());
  const booking = await hotel.bind(node).hold(STAY);
  await expect(withoutSchemas.bind(node)[command](input)).rejects.toMatchObject({
    name: 'CommandRefused',
    details: { reason: 'invalid-input' },
  });
  expect(await hotel.bind(node).latest()).toEqual([booking]);
});

it.each([
  ['add', '1', counter],
  ['sell', { seat: 7, guest: 'Eve' }, theatre],
  ['sell', { seat: 7, guest: 'Eve' }, theatre2],
  ['hold', { seat: 'a1', guest: 7 }, theatre2],
])("the guide's %s(%j) is refused", async (command, input, definition) => {
  const node = await open(definition.create());
  await expect(withoutSchemas.bind(node)[command](input)).rejects.toMatchObject({
    details: { reason: 'invalid-input' },
  });
});

it.each([[null], [{ name: {}, by: 1 }], [{ name: 'apples', by: 1n }]])(
  'the counters refuse the malformed command %#',
  (command) =>
    expect(() => new Counters().apply(command)).toThrow(expect.objectContaining({ name: 'CommandRefused' })),
);

const REFUSED = expect.objectContaining({ name: 'CommandRefused' });
const ORDER = { kind: 'reserve', sku: 'a', n: 2 };

it.each([
  [null],
  [{ ...ORDER, kind: 'release', n: -50 }],
  [{ ...ORDER, kind: 'return', n: 50 }],
  [{ ...ORDER, n: undefined }],
  [{ ...ORDER, n: '1' }],
  [{ ...ORDER, n: 0.5 }],
  [{ ...ORDER, sku: {} }],
])('the inventory refuses %j, and keeps its state', (order) => {
  const inventory = new Inventory();
  inventory.apply(ORDER);
  expect(() => inventory.apply(order)).toThrow(REFUSED);
  expect(inventory.apply({ ...ORDER, n: 8 })).toEqual({ reserved: 10 });
});

it.each([[null], [{ kind: 'putt', key: 'a' }], [{ kind: 'put', key: 'a' }], [{ kind: 'get', key: 1 }]])(
  'the key-value store refuses %j as a command and as a query',
  (call) => {
    const store = new Store();
    store.apply({ kind: 'put', key: 'a', value: '' });
    expect(() => store.apply(call)).toThrow(REFUSED);
    expect(() => store.query(call)).toThrow(REFUSED);
    expect(store.query({ kind: 'get', key: 'a' })).toBe('');
  },
);

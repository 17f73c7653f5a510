import { expect, it } from 'vitest';
import { memoryOf } from '../../src/coordination/machine/memory.ts';
import { hooks } from '../../src/index.ts';
import { pluginOf } from '../../src/node/runtime/plugin.ts';
import { Machine } from './machine.ts';

const sizeOf = ({ machine }: Machine): number => pluginOf(machine[hooks]).memory().size();
const text = (first: string): string => first.padEnd(1000, 'x');

it.each([
  ['ASCII', 'k', text("'"), 1001],
  ['Latin-1', 'k', text('é'), 1002],
  ['a wide value', 'k', text('’'), 2001],
  ['a wide key', text('’'), 'v', 2001],
  ['a key that is also kept in its sorted form', text('🛶'), 'v', 4001],
])('the memory of %s is counted, and the replicated size stays in UTF-8', async (_, key, value, bytes) => {
  const store = new Machine();
  store.put(key, text('→'));
  store.put(key, value);
  expect([sizeOf(store), sizeOf(await store.restored())]).toEqual([200 + bytes, 200 + bytes]);
  expect(store.query('status')).toMatchObject({ storeBytes: Buffer.byteLength(key + value) });
  store.run(['delete', '', null, false]);
  expect(sizeOf(store)).toBe(0);
});

it.each([
  { heap: 'has room', storeMiB: 350, usedMiB: 400, isShort: false },
  { heap: 'is mostly garbage that awaits its collection', storeMiB: 100, usedMiB: 930, isShort: false },
  { heap: 'could not hold a second copy', storeMiB: 450, usedMiB: 500, isShort: true },
  { heap: 'was filled by other code', storeMiB: 100, usedMiB: 1000, isShort: true },
])('a store whose heap $heap is short of memory: $isShort', ({ storeMiB, usedMiB, isShort }) => {
  const keys = { size: 1, bytes: storeMiB * 2 ** 20, memoryBytes: storeMiB * 2 ** 20 };
  const state = { keys, leases: { size: 0 }, locks: { size: 0 } };
  const memory = memoryOf(() => state, 0, { usage: () => ({ limit: 2 ** 30, used: usedMiB * 2 ** 20 }) });
  expect(memory.size() >= memory.capacity()).toBe(isShort);
});

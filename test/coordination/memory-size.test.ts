import { expect, it } from 'vitest';
import { memoryHooks } from '../../src/common/memory-hooks.ts';
import { hooks } from '../../src/index.ts';
import { Machine } from './machine.ts';

const sizeOf = ({ machine }: Machine): number => machine[hooks][memoryHooks].size();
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

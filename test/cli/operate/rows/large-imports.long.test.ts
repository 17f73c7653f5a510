import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { eventsOf } from '../../../definition/writes/shop.ts';
import { restartWithHeaps } from '../../../definition/writes/small-heaps.ts';
import { definition, items, pipe, textOf, withRows } from './shop-operator.ts';

it('a shortage of memory stops only new rows, and names their line', () =>
  withRows(async (world) => {
    await restartWithHeaps(world.cluster, definition);
    eventsOf(world.cluster, 'short-of-memory');
    const all = items(9, { text: 'x'.repeat(1_000_000) });
    expect((await pipe(world, 'items', textOf(all.slice(0, 6)))).code).toBe(0);
    await world.cluster.sleep(1000);
    const { code, err } = await pipe(world, 'items', textOf(all));
    expect([code, err]).toEqual([
      1,
      expect.stringMatching(/line 8: member . is short of memory.*Added 1 row .*6 equal/s),
    ]);
    expect((await pipe(world, 'items', textOf(all.slice(0, 7)))).code).toBe(0);
  }));

it('the largest row can follow an almost full batch, and a larger one names its line', () =>
  withRows(async (world) => {
    const sizes = [250_000, 2 ** 20 - 15, 2 ** 20];
    const { code, err } = await pipe(
      world,
      'items',
      textOf(sizes.map((size, id) => ({ id, a: 'x'.repeat(size) }))),
    );
    expect([code, err]).toEqual([
      1,
      expect.stringMatching(/line 3: a row cannot have more than.*Added 2 rows/s),
    ]);
  }));

it('a row that never ends is refused before the rest of the input is read', () =>
  withRows(async (world) => {
    function* endless() {
      yield Buffer.from('{"id":');
      for (;;) yield Buffer.from('{"id":1}\n'.repeat(100_000));
    }
    expect((await pipe(world, 'items', Readable.from(endless()))).err).toMatch(
      /line 1 is not JSON .* a closing bracket is missing at the end of a line\nNothing was changed/,
    );
  }));

import { expect, it } from 'vitest';
import { fc } from '../../../lab/index.ts';
import { WorkSet } from '../../../src/common/collections/work-set.ts';

it('a work set behaves like a list without duplicates', async () => {
  const step = fc.tuple(fc.constantFrom('add', 'add', 'delete', 'take'), fc.nat(30));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 300, size: 'max' }), (steps) => {
      const set = new WorkSet();
      let list = [];
      for (const [kind, value] of steps) {
        if (kind === 'take') expect(set.take()).toBe(list.shift());
        else set[kind](value);
        if (kind === 'delete') list = list.filter((other) => other !== value);
        if (kind === 'add' && !list.includes(value)) list.push(value);
        expect(set.size).toBe(list.length);
      }
    }),
  );
});

import { expect, it } from 'vitest';
import { Budget } from '../../../lab/user-tests/search/budget.ts';
import { fewerFaults, shrink } from '../../../lab/user-tests/search/search.ts';

type Faults = readonly number[];

async function shrunk(count: number, needed: Faults, work = 1000) {
  let runs = 0;
  const { smallest } = await shrink<Faults, Faults>(
    {
      simplify: (failed) => fewerFaults(failed, (faults) => faults),
      async run(faults) {
        runs += 1;
        return faults;
      },
      // Another failure must not replace the first.
      signatureOf: (faults) => (needed.every((one) => faults.includes(one)) ? 'the bug' : 'another'),
    },
    Array.from({ length: count }, (_, at) => at),
    new Budget({}, work),
  );
  return { smallest, runs };
}

it.each([
  [1, []],
  [1, [0]],
  [4, [1]],
  [4, [0, 3]],
  [5, [0, 2, 4]],
  [100, [37]],
  [100, [3, 50, 99]],
])('%i faults are shrunk to %j', async (count, needed) => {
  const { smallest, runs } = await shrunk(count, needed);
  expect(smallest).toEqual(needed);
  expect(runs).toBeLessThan(50);
});

it('shrinking ends with its budget, and keeps a run that fails', async () => {
  const { smallest, runs } = await shrunk(100, [3, 99], 5);
  expect(runs).toBe(5);
  expect(smallest).toEqual(expect.arrayContaining([3, 99]));
});

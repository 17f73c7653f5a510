import { expect, it, vi } from 'vitest';
import { firstViolation } from '../zoo/first-violation.ts';

// The bug: a follower that rests goes on doing so, whoever is gone and whatever it is asked.
vi.mock('../../../src/raft/quiescence.ts', async (original) => {
  const real = await original<typeof import('../../../src/raft/quiescence.ts')>();
  type Context = Parameters<typeof real.wake>[0];
  const leads = ({ state }: Context): boolean => state.role === 'leader';
  return {
    ...real,
    wake: (context: Context, unheardMs: number) => {
      if (leads(context)) real.wake(context, unheardMs);
    },
    wakeIfBusy: (context: Context) => {
      if (leads(context)) real.wakeIfBusy(context);
    },
  };
});

it('the lab catches a group that rests on, though its leader is gone', async () => {
  const found = await firstViolation(
    'name: planted\nduration: 26s\ncluster: {groups: 4}\nworkload: {operations-per-second: 10}\n' +
      'timeline: [{at: 4s, for: 20s, crash: n1}]',
    1,
  );
  // The fourth group is founded by n1 as well, and asked every few seconds only.
  expect(found?.violation?.message).toMatch(/^g4: no operation .* was acknowledged within/);
});

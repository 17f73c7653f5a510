import { expect, it, vi } from 'vitest';
import type { RaftState } from '../../../src/raft/state.ts';
import { firstViolation } from '../zoo/first-violation.ts';

// The bug: who has followed a leader waits for it as good as for ever (paper, 5.2). Nothing wrong is ever said or done.
vi.mock('../../../src/raft/election/election-timer.ts', async (original) => {
  const real = await original<typeof import('../../../src/raft/election/election-timer.ts')>();
  return {
    ...real,
    armElectionTimer: (context: { readonly state: RaftState }, ...rest: never[]) => {
      Reflect.apply(real.armElectionTimer, null, [context, ...rest]);
      const { timers, leader } = context.state;
      if (leader !== null && timers.election !== null) timers.election += 60_000;
    },
  };
});

it('the lab catches a cluster that does not serve while a fault lasts, though it could', async () => {
  const found = await firstViolation(
    'name: planted\nduration: 24s\ntimeline: [{at: 2s, for: 20s, crash: leader}]',
    1,
  );
  expect(found?.violation).toMatchObject({ checker: 'serves-while-it-can' });
});

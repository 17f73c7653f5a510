import { expect, it } from 'vitest';
import { whyNoLeader } from '../../../src/node/requests/why-no-leader.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import { initialState } from '../../../src/raft/start.ts';

it('the error message of a replica that was invited to a cluster but not admitted advises emptying its storage only after it has waited longer than a bootstrap takes', () => {
  const state = initialState(
    {
      self: { id: 'n2', incarnation: '00000000000000a2', boot: 1 },
      group: 'default',
      clusterId: '00000000000000cc',
      options: defaultRaftOptions,
      now: 0,
      recovered: {
        hardState: { term: 0, votedFor: null },
        floor: { index: 0, term: 0, configuration: null },
        lastIndex: 0,
        runs: [],
        configurations: [],
      },
      snapshot: null,
      appliedIndex: 0,
    },
    { integer: () => 0 },
  );
  const after = (invitedForMs: number): string =>
    whyNoLeader({
      state,
      startup: { waiting: null, answer: null, otherGroup: null, bootstrapNode: null, invitedForMs },
    });
  expect(after(20_000)).toMatch(/has not admitted it yet$/);
  expect(after(40_000)).toMatch(
    /has not admitted it yet\. If that cluster no longer exists, empty the storage/,
  );
});

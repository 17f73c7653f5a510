import { expect, it } from 'vitest';
import { GroupView } from '../../../lab/worlds/world/group-view.ts';
import type { RaftState } from '../../../src/raft/state.ts';

const memberAt = (address: string) => ({ id: address, incarnation: '00000000000000aa', address });
const configuration = (...ids: string[]) => ({
  voters: ids.map(memberAt),
  outgoing: [],
  learners: [],
});

it("a replica that missed a member's change of address does not know its current address", () => {
  const view = new GroupView({
    machineIds: ['n1', 'n2', 'n3'],
    bootstrapIds: ['n1', 'n2', 'n3'],
    nowMs: () => 0,
    isRunning: () => true,
  });
  const observeAddresses = (replica: string, ...addresses: string[]) => {
    const voters = addresses.map((address) => ({ ...memberAt(address), id: 'n1' }));
    const state = {
      role: 'follower',
      hardState: { term: 1 },
      configurations: [{ index: 1, configuration: { ...configuration(), voters } }],
    } as unknown as RaftState;
    view.observe(replica, { kind: 'step', state } as Parameters<GroupView['observe']>[1]);
  };
  observeAddresses('n2', 'there');
  observeAddresses('n3', 'here');
  const moved = { ...memberAt('there'), id: 'n1' };
  expect(['n1', 'n2', 'n3'].map((id) => view.knowsAddressOf(id, moved))).toEqual([true, true, false]);
  observeAddresses('n3', 'there');
  expect(view.knowsAddressOf('n3', moved)).toBe(true);
});

it('a leader that removes itself from the cluster counts as needed by the cluster until its removal is committed', () => {
  const view = new GroupView({
    machineIds: ['n1', 'n2'],
    bootstrapIds: ['n1'],
    nowMs: () => 0,
    isRunning: () => true,
  });
  const lead = (commitIndex: number) => {
    const configurations = [
      { index: 1, configuration: configuration('n1') },
      { index: 9, configuration: configuration('n2') },
    ];
    const state = {
      role: 'leader',
      hardState: { term: 1 },
      configurations,
      commitIndex,
    } as unknown as RaftState;
    view.observe('n1', { kind: 'step', state } as Parameters<GroupView['observe']>[1]);
    return ['n1', 'n2'].filter((id) => view.mayBeNeeded(id));
  };
  expect(view.mayBeNeeded('n1')).toBe(true);
  expect(lead(8)).toEqual(['n1', 'n2']);
  expect(view.members).toEqual(['n2']);
  expect(lead(9)).toEqual(['n2']);
});

import { describe, expect, it } from 'vitest';
import type { RequestedChange } from '../../../src/common/requests/membership.ts';
import { resolveChange } from '../../../src/node/membership/requested-change.ts';
import type { Configuration, Member } from '../../../src/raft/membership/configuration.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import { configurationOf } from '../../support/entries.ts';

const member = (id: string, incarnation = `disk-of-${id}`): Member => ({
  id,
  incarnation,
  address: `${id}:1`,
});
const configuration: Configuration = configurationOf(
  ['n1', 'n2', 'n3'].map((id) => member(id)),
  { id: '5.1', learners: [member('n4'), member('n3', 'emptied')] },
);
/** The parts of the Raft state that `resolveChange` reads. Server n5 has asked to join. */
const state = {
  configurations: [{ index: 5, configuration }],
  newcomers: [
    { member: member('n5'), boot: 1, address: 'n5:1', metadata: {}, heardAt: 0, answer: 'ask-leader' },
  ],
} as unknown as RaftState;
const resolved = (change: RequestedChange): unknown => resolveChange(change, state);

describe('repeating an interrupted membership change', () => {
  it('reuses the learner that the first attempt left in the configuration, which no longer sends join requests', () => {
    expect(resolved({ add: [{ id: 'n4' }, { id: 'n5' }] })).toMatchObject({
      change: { add: [member('n4'), member('n5')] },
    });
    expect(resolved({ replace: [{ id: 'n1', by: { id: 'n4' } }] })).toMatchObject({
      change: { replace: [{ id: 'n1', by: member('n4') }] },
    });
    expect(resolved({ replace: [{ id: 'n3' }] })).toMatchObject({
      change: { replace: [{ id: 'n3', by: member('n3', 'emptied') }] },
    });
  });

  it('can give the learner a new address, but waits for a join request if it names another incarnation', () => {
    expect(resolved({ add: [{ id: 'n4', address: 'n4:2' }] })).toMatchObject({
      change: { add: [{ ...member('n4'), address: 'n4:2' }] },
    });
    expect(resolved({ add: [{ id: 'n4', incarnation: 'other' }] })).toEqual({ missing: ['n4'] });
  });

  it.each<[string, RequestedChange]>([
    ['a voter', { add: [{ id: 'n2' }] }],
    ['a voter whose new incarnation is a learner', { add: [{ id: 'n3' }] }],
    ['a learner as a learner', { add: [{ id: 'n4', role: 'learner' }] }],
  ])('refuses to add %s, because it is already a member', (_name, change) => {
    expect(resolved(change)).toMatchObject({ refused: 'already-member' });
  });

  it('waits for servers that have not asked to join', () => {
    expect(resolved({ add: [{ id: 'n6' }, { id: 'n4' }] })).toEqual({ missing: ['n6'] });
  });
});

it('a server is added in the role that the change requests', () => {
  expect(resolved({ add: [{ id: 'n5', role: 'learner' }] })).toMatchObject({
    change: { add: [{ ...member('n5'), role: 'learner' }] },
  });
});

import { expect, it } from 'vitest';
import {
  type Configuration,
  emptyConfiguration,
  isMember,
  type Member,
} from '../../../src/raft/membership/configuration.ts';
import type { MembershipChange } from '../../../src/raft/membership/membership-change.ts';
import { planMembership } from '../../../src/raft/membership/membership-plan.ts';

const memberOf = (name: string): Member => ({ id: name.charAt(0), incarnation: name, address: 'shared' });
const servers = ['a1', 'a2', 'b1', 'b2', 'c1'].map(memberOf);
const namesOf = (members: readonly Member[]): string[] =>
  members.map(({ incarnation }) => incarnation).sort();

const steps: MembershipChange[] = [
  ...servers.flatMap((server): MembershipChange[] => [
    { add: [server] },
    { add: [{ ...server, role: 'learner' }] },
  ]),
  ...[...'abc'].flatMap((id) => [{ promote: [id] }, { demote: [id] }, { remove: [id] }]),
  ...[...'abc'].flatMap((id) => servers.map((by) => ({ replace: [{ id, by }] }))),
  ...servers.flatMap((by) => [
    { add: [by, by] },
    { add: [by], replace: [{ id: 'c', by }] },
    { promote: [by.id], replace: [{ id: 'c', by }] },
    { replace: [...'ab'].map((id) => ({ id, by })) },
  ]),
];

/** Returns the configurations after the change, and after a leader has failed during its catch-up. */
function outcomesOf(before: Configuration, change: MembershipChange): Configuration[] {
  const plan = planMembership(before, change);
  if (!plan.accepted) return [];
  const learners = [...before.learners, ...plan.catchUp.filter((one) => !isMember(before, one))];
  return [
    { ...before, ...plan.target, retired: [] },
    { ...before, learners },
  ];
}

it('no sequence of changes lists a server twice, or gives two votes to one id, even if all share an address', () => {
  const reached = new Map<string, Configuration>([
    ['a1/', { ...emptyConfiguration, voters: [memberOf('a1')] }],
  ]);
  for (const [name, configuration] of reached) {
    const { voters, learners } = configuration;
    expect(new Set(voters.map(({ id }) => id)).size, name).toBe(voters.length);
    expect(new Set(namesOf([...voters, ...learners])).size, name).toBe(voters.length + learners.length);
    for (const next of steps.flatMap((change) => outcomesOf(configuration, change)))
      reached.set(`${namesOf(next.voters)}/${namesOf(next.learners)}`, next);
  }
  expect(reached.size).toBeGreaterThan(100);
});

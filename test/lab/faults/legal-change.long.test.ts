import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import { legalPart, randomChange } from '../../../lab/worlds/faults/legal-change.ts';
import { namedIn } from '../../../lab/worlds/faults/membership.ts';
import type { ResolvedChange } from '../../../lab/worlds/faults/world.ts';
import { SimulatedRandom } from '../../../lab/worlds/world/simulated/engine/random.ts';
import { planMembership } from '../../../src/raft/membership/membership-plan.ts';
import { configurationOf } from '../../support/entries.ts';
import { emptyChange } from './empty-changes.ts';

const membership = {
  machineIds: ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'],
  replicas: ['n1', 'n2', 'n3'],
  learners: ['n4'],
};
const memberOf = (id: string) => ({ id, incarnation: `${id}-1`, address: id });
const configuration = configurationOf(membership.replicas.map(memberOf), {
  learners: membership.learners.map(memberOf),
});
/** Returns the voters, learners and retired members that the change results in, each sorted by id. */
const outcomeOf = (change: ResolvedChange) => {
  const plan = planOf(change);
  if (!plan.accepted) return plan;
  const { voters, learners, retired } = plan.target;
  const named = (members: readonly { readonly id: string }[]): string[] => members.map(({ id }) => id).sort();
  return {
    voters: named(voters),
    learners: named(learners),
    retired: named(retired),
    joint: plan.needsJoint,
  };
};

const planOf = (change: ResolvedChange) =>
  planMembership(configuration, {
    ...change,
    add: [
      ...change.add.map((id) => ({ ...memberOf(id), role: 'voter' as const })),
      ...change.addLearners.map((id) => ({ ...memberOf(id), role: 'learner' as const })),
    ],
    replace: change.replace.map(({ id, by }) => ({ id, by: memberOf(by) })),
  });

const someIds = fc.uniqueArray(fc.constantFrom(...membership.machineIds), { maxLength: 3 });
const anyChange: fc.Arbitrary<ResolvedChange> = fc.record({
  add: someIds,
  addLearners: someIds,
  promote: someIds,
  demote: someIds,
  remove: someIds,
  replace: fc
    .uniqueArray(fc.constantFrom(...membership.machineIds), { minLength: 2, maxLength: 2 })
    .map(([id = '', by = '']) => [{ id, by }]),
});

describe('a membership change in a scenario', () => {
  it('is reduced to steps that the Raft core accepts, and has the same result as the unreduced change whenever the core accepts that too', async () => {
    await fc.assert(
      fc.property(anyChange, (requested) => {
        const legal = legalPart(requested, membership);
        if (legal !== null) expect(planOf(legal).accepted).toBe(true);
        // The core ignores parts that change nothing, as long as another part changes something.
        if (planOf(requested).accepted) expect(outcomeOf(legal ?? emptyChange)).toEqual(outcomeOf(requested));
      }),
      { numRuns: 20000 },
    );
  });

  it('is valid, leaves at least three voters and covers every kind of step when generated at random', () => {
    const random = SimulatedRandom.fromSeed(1);
    const kinds = new Set<string>();
    for (let times = 0; times < 300; times += 1) {
      const steps = 1 + (times % 3);
      const change = randomChange(steps, membership, random);
      expect(legalPart(change, membership)).toEqual(change);
      expect(namedIn(change).length).toBeGreaterThanOrEqual(steps);
      const left = change.demote.length + change.remove.filter((id) => id !== 'n4').length;
      expect(left).toBeLessThanOrEqual(change.add.length + change.promote.length);
      for (const [kind, of] of Object.entries(change)) if (of.length > 0) kinds.add(kind);
    }
    expect([...kinds].sort()).toEqual([...Object.keys(emptyChange), 'update'].sort());
  });

  it('is dropped if it would leave no voters', () => {
    expect(legalPart({ ...emptyChange, remove: ['n1', 'n2', 'n3'] }, membership)).toBeNull();
  });
});

const run = async (timeline: string, seed = 1) =>
  runScenario(
    parseScenario({
      file: 'legal.yaml',
      text: `duration: 12s\ncluster: {spares: 2}\ntimeline:\n${timeline}`,
    }),
    { seed },
  );

it('a membership change that is no longer valid when it is due is skipped without a violation', async () => {
  const { violation, injections, withoutEffect } = await run(
    '  - {at: 1s, membership: {remove: leader}}\n' +
      '  - {at: 3s, membership: {remove: [n1, n2, n3]}}\n' +
      '  - {at: 5s, membership: {promote: [n1, n2, n3]}}\n',
  );
  expect(violation).toBeNull();
  expect(injections.map(({ what }) => what)).toEqual([expect.stringMatching(/^membership: remove n\d$/)]);
  expect(withoutEffect?.map(({ what }) => what)).toEqual([
    'membership: remove n1, n2, n3',
    'membership: promote n1, n2, n3',
  ]);
});

it.each([1, 2])(
  'in a scenario with randomly generated membership changes, every change completes (seed %i)',
  async (seed) => {
    const { violation, injections } = await run(
      '  - {at: 1s, every: 2s, times: 6, membership: {any: 2}}\n',
      seed,
    );
    expect(violation).toBeNull();
    expect(injections.filter(({ on }) => on.length > 1)).toHaveLength(6);
  },
);

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { stopPhases } from '../../src/client/hosts/drain.ts';
import { layoutOf } from '../../src/client/hosts/layout.ts';
import { planLeaderBalance, planLeaderDrain } from '../../src/client/hosts/leader-plan.ts';
import { planEvacuation, planRebalance } from '../../src/client/hosts/member-plan.ts';
import type { Plan } from '../../src/client/hosts/plan.ts';
import { nodeRandom } from '../../src/platform/system/node-random.ts';
import { answersOf, type Sketch } from './placement-layouts.ts';

const never = () => false;
const layout = (hosts: string, groups: readonly (string | Sketch)[], down = '') =>
  layoutOf(answersOf([...hosts], groups, [...down]));
const stepsOf = (plan: Plan) => [...plan.steps.values()].flat();
const textOf = (plan: Plan) => stepsOf(plan).map((step) => Object.values(step).join(' '));
const messagesOf = (plan: Plan) => plan.problems.map(({ message }) => message);

/** Returns each host's count after the plan's steps. */
function countsAfter(hosts: string, holders: string, plan: Plan): number[] {
  const counts = new Map([...hosts].map((id) => [id, holders.split(id).length - 1]));
  for (const step of stepsOf(plan)) {
    if (!('to' in step)) continue;
    counts.set(step.from, (counts.get(step.from) ?? 0) - 1).set(step.to, (counts.get(step.to) ?? 0) + 1);
  }
  return [...counts.values()];
}

const anyGroups = (maxLength: number) =>
  fc.array(
    fc.shuffledSubarray([...'abcde'], { minLength: 1, maxLength: 3 }).map((ids) => ids.join('')),
    { maxLength },
  );

describe('planRebalance', () => {
  it('moves exactly the share of a new host to it, and no leader', () => {
    const groups = Array.from({ length: 300 }, (_, at) => 'abcab'.slice(at % 3, (at % 3) + 3));
    const plan = planRebalance(layout('abcd', groups), never);
    expect(countsAfter('abcd', groups.join(''), plan)).toEqual([225, 225, 225, 225]);
    expect(plan.size).toBe(225);
    const leaders = [...plan.steps].filter(
      ([{ leader }, [step]]) => step?.kind === 'move' && step.from === leader,
    );
    expect(leaders).toEqual([]);
  });

  it('evens out any layout, and never puts two replicas of a group on one host', async () => {
    const property = fc.property(anyGroups(30), (groups) => {
      const plan = planRebalance(layout('abcdef', groups), never);
      const counts = countsAfter('abcdef', groups.join(''), plan);
      expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
      for (const [{ configuration }, steps] of plan.steps) {
        const hosts = new Set(configuration.voters.map(({ id }) => id));
        for (const step of steps)
          expect(step.kind === 'move' && !hosts.has(step.to) && hosts.add(step.to).delete(step.from)).toBe(
            true,
          );
      }
    });
    await fc.assert(property);
  });

  it.each<[string, Sketch, string[]]>([
    ['deletes the copy of a former member', { voters: 'abc', copies: 'abcd' }, ['delete g0 d']],
    ['keeps it until the removal is committed', { voters: 'abc', copies: 'abcd', isCommitted: false }, []],
    ['keeps a learner that no move has added', { voters: 'abc', learner: 'd' }, []],
    ['finishes an interrupted move', { voters: 'abc', learner: 'd', replaces: 'b' }, ['move g0 b d']],
    [
      'cancels a move whose copy is gone',
      { voters: 'abc', learner: 'd', replaces: 'b', copies: 'abc' },
      ['cancel g0 d'],
    ],
    ['opens the replica that a member has lost', { voters: 'abc', copies: 'ab' }, ['open g0 c']],
  ])('%s', (_, group, steps) => {
    expect(textOf(planRebalance(layout('abcd', [group]), never))).toEqual(steps);
  });

  it('moves nothing while a host is down, and names it', () => {
    const plan = planRebalance(layout('abcd', ['abc', 'abc', 'abc'], 'c'), never);
    expect(textOf(plan)).toEqual([]);
    expect(messagesOf(plan)).toEqual([expect.stringMatching(/^c does not answer/)]);
  });

  it('moves other groups to a host that declines one', () => {
    const plan = planRebalance(layout('ab', ['a', 'a']), (_, group) => group === 'g0');
    expect(textOf(plan)).toEqual(['move g1 a b']);
  });
});

describe('planEvacuation', () => {
  it('prefers the replacement, and uses another host where that is a member already', () => {
    const plan = planEvacuation(layout('abcde', ['abc', 'acd', 'abe'], 'c'), never, 'c', 'd');
    expect(textOf(plan)).toEqual(['move g0 c d', 'move g1 c e']);
  });

  it('never shrinks a group for lack of a host', () => {
    const plan = planEvacuation(layout('abc', ['abc']), never, 'c', null);
    expect(textOf(plan)).toEqual([]);
    expect(messagesOf(plan)).toEqual([expect.stringMatching(/no other host can take/)]);
  });
});

describe('planLeaderBalance', () => {
  it('passes leaders along a chain of hosts if no direct transfer helps', () => {
    const plan = planLeaderBalance(layout('abc', ['ab', 'ab', 'bc']));
    expect(textOf(plan)).toEqual(['transfer g1 a b', 'transfer g2 b c']);
  });

  it('is as even as the best of all assignments', async () => {
    const squares = (counts: number[]) => counts.reduce((sum, count) => sum + count * count, 0);
    const property = fc.property(anyGroups(6), (groups) => {
      const all = groups.reduce(
        (sofar, voters) => sofar.flatMap((one) => [...voters].map((id) => one + id)),
        [''],
      );
      const best = Math.min(...all.map((one) => squares([...'abcde'].map((id) => one.split(id).length - 1))));
      const plan = planLeaderBalance(layout('abcde', groups));
      expect(squares(countsAfter('abcde', groups.map(([leader]) => leader).join(''), plan))).toBe(best);
    });
    await fc.assert(property);
  });
});

describe('planLeaderDrain', () => {
  it('gives the leaders to the least busy voters', () => {
    const plan = planLeaderDrain(layout('abc', ['abc', 'abc', 'bac', 'bac']), 'a');
    expect(textOf(plan)).toEqual(['transfer g0 a c', 'transfer g1 a c']);
    expect(plan.problems).toEqual([]);
  });

  it('reports a group that would lose its quorum without the host', () => {
    const plan = planLeaderDrain(layout('abc', ['bac'], 'c'), 'a');
    expect(messagesOf(plan)).toEqual([expect.stringMatching(/too few of its voters/)]);
  });
});

it('a drain repeats a mark that was not acknowledged, and replaces one that the host has lost', () => {
  const marks = { stops: [], isRetiring: false };
  const unmarked = layoutOf(answersOf([...'abc'], ['abc']).map((answer) => ({ ...answer, marks })));
  const [, mark] = stopPhases('c', nodeRandom());
  const [first, repeated, later] = [false, true, false].map((isAcknowledged) => {
    const marking = mark?.(unmarked, never).marking;
    marking?.onStart?.();
    if (isAcknowledged) marking?.onDone?.();
    return marking?.change;
  });
  expect(first).toEqual({ action: 'stop', token: expect.stringMatching(/^[0-9a-f]{16}$/) });
  expect(repeated).toEqual(first);
  expect(later).not.toEqual(first);
});

import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Configuration, Member } from '../../../src/raft/membership/configuration.ts';
import type { MembershipChange } from '../../../src/raft/membership/membership-change.ts';
import {
  afterJoint,
  beforeJoint,
  jointOf,
  planMembership,
} from '../../../src/raft/membership/membership-plan.ts';
import { naivePlan } from '../models/naive-plan.ts';
import { identityKey } from '../models/naive-quorum.ts';
import { memberOf } from '../sample-log.ts';

/**
 * Parses a member's short name: `a` is the first incarnation of a, and `a2` is its incarnation after a wipe.
 */
function member(word: string): Member {
  const [id = '', generation = '1'] = word;
  return {
    ...memberOf(id),
    incarnation: generation === '1' ? `${id}-incarnation` : `${id}-incarnation-${generation}`,
  };
}

function word({ id, incarnation }: { readonly id: string; readonly incarnation: string }): string {
  return `${id}${/-(\d)$/.exec(incarnation)?.[1] ?? ''}`;
}

/** Parses a configuration written as `voters | learners | retired`, for example `a b c | x | y2`. */
function configuration(text: string): Configuration {
  const [voters = [], learners = [], retired = []] = text
    .split('|')
    .map((set) => set.split(' ').filter((one) => one !== ''))
    .map((set) => set.map(member));
  return { id: '7.3', voters, outgoing: [], learners, retired };
}

const add = (...words: string[]): MembershipChange => ({ add: words.map(member) });
const learner = (one: string): MembershipChange => ({ add: [{ ...member(one), role: 'learner' }] });
const replace = (id: string, by: string): MembershipChange => ({ replace: [{ id, by: member(by) }] });

/**
 * Plans the change and returns a summary such as `a b d | x | a2, d catches up, joint`, or the refusal
 * reason.
 */
function outcome(text: string, change: MembershipChange): string {
  const plan = planMembership(configuration(text), change);
  if (!plan.accepted) return plan.reason;
  const { target, catchUp, needsJoint } = plan;
  const sets = [target.voters, target.learners, target.retired].map((set) => set.map(word).join(' '));
  const waits = catchUp.length === 0 ? 'none' : catchUp.map(word).join(' ');
  return `${sets.join(' | ')}, ${waits} catches up, ${needsJoint ? 'joint' : 'simple'}`;
}

describe('planning a membership change', () => {
  // Columns: starting configuration, change, expected plan.
  test.each<[string, MembershipChange, string]>([
    ['a b c', add('d'), 'a b c d |  | , d catches up, joint'],
    ['a b c', add('d', 'e'), 'a b c d e |  | , d e catches up, joint'],
    ['a b c', learner('d'), 'a b c | d | , none catches up, simple'],
    ['a b c | d', add('d'), 'a b c d |  | , d catches up, joint'],
    ['a b c | d', { promote: ['d'] }, 'a b c d |  | , d catches up, joint'],
    ['a b c | d2 d', { promote: ['d'] }, 'a b c d2 |  | d, d2 catches up, joint'],
    ['a b c', { demote: ['c'] }, 'a b | c | , none catches up, joint'],
    ['a b c', { remove: ['c'] }, 'a b |  | , none catches up, joint'],
    ['a b c | d', { remove: ['d'] }, 'a b c |  | , none catches up, simple'],
    ['a b', { remove: ['b'] }, 'a |  | , none catches up, joint'],
    ['a b c', { ...add('d'), remove: ['a'] }, 'b c d |  | , d catches up, joint'],
    ['a b c', replace('c', 'd'), 'a b d |  | , d catches up, joint'],
    ['a b c', replace('b', 'b2'), 'a b2 c |  | b, b2 catches up, joint'],
    ['a b c | b2', replace('b', 'b2'), 'a b2 c |  | b, b2 catches up, joint'],
    // b was wiped again while it was rejoining, so both of its earlier incarnations are retired.
    ['a b c | b2', replace('b', 'b3'), 'a b3 c |  | b b2, b3 catches up, joint'],
    ['a b c | d', replace('d', 'd2'), 'a b c | d2 | d, none catches up, simple'],
    ['a b c | d', replace('c', 'd'), 'a b d |  | , d catches up, joint'],
    ['a', replace('a', 'b'), 'b |  | , b catches up, joint'],
    ['a b c', { update: [{ id: 'b', address: 'far:1' }] }, 'a b c |  | , none catches up, simple'],
    ['a b c', { update: [{ id: 'b', metadata: { zone: 'x' } }] }, 'a b c |  | , none catches up, simple'],
  ])('from %s, the change %j results in %s', (from, change, expected) => {
    expect(outcome(from, change)).toBe(expected);
  });

  // Columns: starting configuration, change, refusal reason.
  test.each<[string, MembershipChange, string]>([
    ['a b c', {}, 'nothing-to-change'],
    ['a b c', add('c'), 'nothing-to-change'],
    ['a b c | d', learner('d'), 'nothing-to-change'],
    ['a b c', { promote: ['a'] }, 'nothing-to-change'],
    ['a b c | d', { demote: ['d'] }, 'nothing-to-change'],
    ['a b c', { update: [{ id: 'b', address: 'b:1' }] }, 'nothing-to-change'],
    ['a b c', { update: [{ id: 'b', metadata: {} }] }, 'nothing-to-change'],
    ['a b c', { remove: ['d'] }, 'unknown-member'],
    ['a b c', { promote: ['d'] }, 'unknown-member'],
    ['a b c', { demote: ['d'] }, 'unknown-member'],
    ['a b c', replace('d', 'e'), 'unknown-member'],
    ['a b c', { update: [{ id: 'd', address: 'far:1' }] }, 'unknown-member'],
    ['a b c', add('c2'), 'already-member'],
    ['a b c', replace('b', 'c'), 'already-member'],
    ['a b c', replace('b', 'b'), 'already-member'],
    ['a b c | b2', replace('b', 'b'), 'already-member'],
    ['a b c | | b2', replace('b', 'b2'), 'retired'],
    ['a c | | b', add('b'), 'retired'],
    ['a b c', { ...add('d'), remove: ['d'] }, 'contradiction'],
    ['a b c', { remove: ['c'], demote: ['c'] }, 'contradiction'],
    ['a b c', { remove: ['c', 'c'] }, 'contradiction'],
    ['a b c', { ...replace('b', 'd'), ...add('d') }, 'contradiction'],
    ['a', { remove: ['a'] }, 'no-voters-left'],
    ['a | b', { demote: ['a'] }, 'no-voters-left'],
    ['a b', { remove: ['a'], demote: ['b'] }, 'no-voters-left'],
  ])('from %s, the change %j is refused with %s', (from, change, expected) => {
    expect(outcome(from, change)).toBe(expected);
  });

  test('allows at most 4096 bytes of address and metadata per member', () => {
    const of = (length: number): MembershipChange => ({
      update: [{ id: 'a', address: 'x'.repeat(length - '{}'.length) }],
    });
    expect(outcome('a b', of(4096))).toContain('simple');
    expect(outcome('a b', of(4097))).toBe('too-large');
  });

  test('allows at most 512 KiB for the old and the new members together', () => {
    const withPadding = (length: number) =>
      planMembership(
        { ...configuration('a'), retired: [{ id: 'gone', incarnation: 'x'.repeat(length) }] },
        add('b'),
      );
    const limit = 512 * 1024;
    const refused = withPadding(limit);
    const excess = Number(/would take (\d+) bytes/.exec(refused.accepted ? '' : refused.why)?.[1]) - limit;
    expect(withPadding(limit - excess)).toMatchObject({ accepted: true });
    expect(withPadding(limit - excess + 1)).toMatchObject({ accepted: false, reason: 'too-large' });
  });

  test('allows at most 64 members', () => {
    const many = (count: number): Configuration => ({
      ...configuration('a'),
      learners: Array.from({ length: count - 1 }, (_, at) => memberOf(`m${at}`)),
    });
    expect(planMembership(many(63), add('b'))).toMatchObject({ accepted: true });
    expect(planMembership(many(64), add('b'))).toMatchObject({ accepted: false, reason: 'too-large' });
  });
});

describe('a joint configuration', () => {
  // Columns: starting configuration, change, result when completed, result when aborted.
  test.each<[string, MembershipChange, string, string]>([
    ['a b c', add('d'), 'a b c d |  | ', 'a b c |  | '],
    ['a b c', { demote: ['c'] }, 'a b | c | ', 'a b c |  | '],
    ['a b c', { demote: ['c'], remove: ['b'] }, 'a | c | ', 'a b c |  | '],
    ['a b c | d', { promote: ['d'] }, 'a b c d |  | ', 'a b c | d | '],
    ['a b c', replace('b', 'b2'), 'a b2 c |  | b', 'a b c |  | '],
    // Aborting the change takes both earlier incarnations of b off the retired list again.
    ['a b c | b2 | e', replace('b', 'b3'), 'a b3 c |  | e b b2', 'a b c | b2 | e'],
  ])('from %s with the change %j completes as %s and aborts to %s', (from, change, next, back) => {
    const before = configuration(from);
    const plan = planMembership(before, change);
    if (!plan.accepted) throw new Error(plan.why);
    const joint = { id: '9.3', ...jointOf(before, plan.target) };
    const text = (target: typeof plan.target): string =>
      [target.voters, target.learners, target.retired].map((set) => set.map(word).join(' ')).join(' | ');
    expect(joint.outgoing).toEqual(before.voters);
    expect(text(afterJoint(joint))).toBe(next);
    expect(text(beforeJoint(joint, before.learners))).toBe(back);
  });
});

describe('planMembership and its naive reference implementation', () => {
  const names = [...'abcd'];
  const generations = ['', '2', '3'];
  const anyMember = fc
    .tuple(fc.constantFrom(...names), fc.constantFrom(...generations))
    .map(([id, generation]) => ({
      ...member(`${id}${generation}`),
      address: generation === '3' ? 'moved:1' : `${id}:1`,
    }));
  const anyId = fc.constantFrom(...names);
  const few = <Item>(one: fc.Arbitrary<Item>) => fc.array(one, { maxLength: 2 });

  /**
   * Generates configurations that list each id at most once, except that one voter may also have a second
   * incarnation that is rejoining as a learner.
   */
  const anyConfiguration: fc.Arbitrary<Configuration> = fc
    .record({
      roles: fc.array(fc.constantFrom('voter', 'voter', 'learner', 'retired', 'stranger'), {
        minLength: names.length,
        maxLength: names.length,
      }),
      returning: fc.constantFrom(...names, ...generations),
      retiredGeneration: fc.constantFrom('', '2'),
    })
    .map(({ roles, returning, retiredGeneration }) => {
      const having = (role: string): string[] => names.filter((_, at) => roles[at] === role);
      const voters = having('voter');
      const back = voters.includes(returning) ? [`${returning}2`] : [];
      const sets = [
        voters,
        [...having('learner'), ...back],
        having('retired').map((id) => id + retiredGeneration),
      ];
      return configuration(sets.map((set) => set.join(' ')).join('|'));
    })
    .filter(({ voters }) => voters.length > 0);

  const anyChange: fc.Arbitrary<MembershipChange> = fc.record(
    {
      add: few(
        fc.tuple(anyMember, fc.constantFrom('voter', 'learner')).map(([one, role]) => ({ ...one, role })),
      ),
      promote: few(anyId),
      demote: few(anyId),
      remove: few(anyId),
      replace: few(fc.record({ id: anyId, by: anyMember })),
      update: few(
        fc.record(
          {
            id: anyId,
            address: fc.constantFrom('a:1', 'moved:1'),
            metadata: fc.constantFrom({}, { zone: 'x' }),
          },
          { requiredKeys: ['id'] },
        ),
      ),
    },
    { requiredKeys: [] },
  );

  test('accept the same changes and produce the same members', async () => {
    const seen = new Map<string, number>();
    const count = (what: string) => seen.set(what, (seen.get(what) ?? 0) + 1);
    await fc.assert(
      fc.property(anyConfiguration, anyChange, (from, change) => {
        const plan = planMembership(from, change);
        const naive = naivePlan(from, change);
        if (!plan.accepted) {
          expect('refused' in naive ? [...naive.refused] : naive).toContain(plan.reason);
          count(plan.reason);
          return;
        }
        const { voters, learners, retired } = plan.target;
        const set = (members: readonly { readonly id: string; readonly incarnation: string }[]) =>
          new Set(members.map(identityKey));
        expect({
          voters: set(voters),
          learners: set(learners),
          retired: set(retired),
          catchUp: set(plan.catchUp),
          needsJoint: plan.needsJoint,
        }).toEqual(naive);
        // Check that no member is listed twice, which comparing sets would not reveal.
        expect(voters.length + learners.length).toBe(set([...voters, ...learners]).size);
        count(plan.needsJoint ? 'joint' : 'simple');
      }),
      { numRuns: 12_000 },
    );
    expect([...seen.keys()].sort()).toEqual([
      'already-member',
      'contradiction',
      'joint',
      'no-voters-left',
      'nothing-to-change',
      'retired',
      'simple',
      'unknown-member',
    ]);
    expect(Math.min(...seen.values())).toBeGreaterThan(3);
  });
});

import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Configuration, Member } from '../../../src/raft/membership/configuration.ts';
import { members } from '../../../src/raft/membership/configuration.ts';
import { isQuorum, quorumValue } from '../../../src/raft/membership/quorum.ts';
import { identityKey, quorumsOf, reachedByAQuorum, someQuorumAgrees } from '../models/naive-quorum.ts';
import { memberOf, votersOf } from '../sample-log.ts';

/** The members that configurations are built from. The ids a and b also appear with a second incarnation. */
const allMembers: readonly Member[] = [
  ...[...'abcde'].map(memberOf),
  ...[...'ab'].map((id) => ({ ...memberOf(id), incarnation: `${id}-incarnation-2` })),
];

const anySet = fc.subarray([...allMembers], { maxLength: 5 });

const anyConfiguration: fc.Arbitrary<Configuration> = fc
  .record({ voters: anySet, outgoing: fc.oneof(fc.constant([]), anySet), learners: anySet })
  .map((sets) => ({ id: '5.2', ...sets, retired: [] }));

/** Generates the value that each of `allMembers` has reached. A member that never responded has 0. */
const anyValues = fc
  .array(fc.option(fc.nat(6), { nil: 0 }), { minLength: allMembers.length, maxLength: allMembers.length })
  .map((values) => new Map(allMembers.map((member, at) => [identityKey(member), values[at] ?? 0])));

describe('the quorum functions and their naive reference implementation', () => {
  test('agree on the highest value (commit index or heartbeat round) that a quorum has reached', async () => {
    const seen = { nothing: 0, something: 0 };
    await fc.assert(
      fc.property(anyConfiguration, anyValues, (configuration, values) => {
        const found = quorumValue(configuration, (member) => values.get(identityKey(member)) ?? 0);
        expect(found).toBe(reachedByAQuorum(configuration, (member) => values.get(member) ?? 0, 6));
        seen[found === 0 ? 'nothing' : 'something'] += 1;
      }),
      { numRuns: 1500 },
    );
    expect(Math.min(seen.nothing, seen.something)).toBeGreaterThan(100);
  });

  test('agree on the outcome of a vote', async () => {
    const seen = { won: 0, open: 0 };
    await fc.assert(
      fc.property(anyConfiguration, fc.subarray([...allMembers]), (configuration, granted) => {
        const granting = new Set(granted.map(identityKey));
        const won = isQuorum(configuration, (member) => granting.has(identityKey(member)));
        expect(won).toBe(someQuorumAgrees(configuration, (member) => granting.has(member)));
        seen[won ? 'won' : 'open'] += 1;
      }),
      { numRuns: 1500 },
    );
    expect(Math.min(seen.won, seen.open)).toBeGreaterThan(100);
  });
});

describe('quorum properties that the dissertation relies on', () => {
  const share = (one: ReadonlySet<string>, other: ReadonlySet<string>): boolean =>
    [...one].some((member) => other.has(member));
  const decidesAlone = (member: Member, configuration: Configuration): boolean =>
    isQuorum(configuration, (one) => identityKey(one) === identityKey(member));

  test('every joint quorum intersects every old, joint and new quorum', async () => {
    await fc.assert(
      fc.property(
        fc.subarray([...allMembers], { minLength: 1, maxLength: 4 }),
        fc.subarray([...allMembers], { minLength: 1, maxLength: 4 }),
        (from, to) => {
          const old: Configuration = { ...votersOf(), voters: from };
          const joint: Configuration = { ...votersOf(), voters: to, outgoing: from };
          const next: Configuration = { ...votersOf(), voters: to };
          for (const quorum of quorumsOf(joint)) {
            expect(isQuorum(joint, (member) => quorum.has(identityKey(member)))).toBe(true);
            for (const other of [...quorumsOf(old), ...quorumsOf(next), ...quorumsOf(joint)]) {
              expect(share(quorum, other)).toBe(true);
            }
          }
        },
      ),
      { numRuns: 60 },
    );
  });

  test('without a joint configuration, an old and a new quorum can be disjoint', () => {
    const [old, next] = [votersOf('a', 'b', 'c'), votersOf('c', 'd', 'e')];
    const apart = quorumsOf(old).some((one) => quorumsOf(next).some((other) => !share(one, other)));
    expect(apart).toBe(true);
  });

  test('a quorum plus one member is still a quorum, and for a quorum minus one, isQuorum agrees with a naive implementation', async () => {
    await fc.assert(
      fc.property(anyConfiguration, fc.constantFrom(...allMembers), (configuration, member) => {
        for (const quorum of quorumsOf(configuration)) {
          const more = new Set([...quorum, identityKey(member)]);
          expect(isQuorum(configuration, (one) => more.has(identityKey(one)))).toBe(true);
          const fewer = [...quorum].slice(1);
          const still = someQuorumAgrees(configuration, (one) => fewer.includes(one));
          expect(isQuorum(configuration, (one) => fewer.includes(identityKey(one)))).toBe(still);
        }
      }),
      { numRuns: 200 },
    );
  });

  test("learners, and nodes with a voter's id but another storage (incarnation), never count towards a quorum", async () => {
    await fc.assert(
      fc.property(anyConfiguration, (configuration) => {
        const counted = new Set([...configuration.voters, ...configuration.outgoing].map(identityKey));
        const others = allMembers.filter((member) => !counted.has(identityKey(member)));
        expect(
          isQuorum(configuration, (member) => others.some((one) => identityKey(one) === identityKey(member))),
        ).toBe(false);
      }),
      { numRuns: 500 },
    );
  });

  test('one member is a quorum exactly when it is the only voter in both the incoming and the outgoing set', async () => {
    await fc.assert(
      fc.property(anyConfiguration, (configuration) => {
        const { voters, outgoing } = configuration;
        for (const member of members(configuration)) {
          const onlyOne = (set: readonly Member[]): boolean =>
            set.length === 1 && set.every((one) => identityKey(one) === identityKey(member));
          expect(decidesAlone(member, configuration)).toBe(
            onlyOne(voters) && (outgoing.length === 0 || onlyOne(outgoing)),
          );
        }
      }),
      { numRuns: 500 },
    );
  });
});

import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ConfigurationOverlap } from '../../../../lab/worlds/checkers/raft/configuration-overlap.ts';
import {
  disjointQuorums,
  identityKey,
  isQuorum,
  mayFollow,
} from '../../../../lab/worlds/checkers/raft/quorums.ts';
import type { Configuration } from '../../../../src/raft/membership/configuration.ts';
import { vote } from '../messages.ts';
import { configured, floorAt, memberOf, noop, type Stream, snapshotAt, votersOf } from '../stream.ts';
import { violationMessage } from '../violation-message.ts';

const joint = (id: string, incoming: readonly string[], outgoing: readonly string[]): Configuration => ({
  ...votersOf(id, ...incoming),
  outgoing: votersOf(id, ...outgoing).voters,
});

describe('the checker that membership changes keep quorums overlapping (configuration-overlap)', () => {
  const check = (feed: (stream: Stream) => Stream): string | null =>
    violationMessage(new ConfigurationOverlap(), feed);
  const leads = { role: 'leader', term: 2 } as const;
  /**
   * Sets up n1 as leader of term 2, elected by n1 and n2, with entry 1 (voters n1, n2, n3) and entry 2
   * committed.
   */
  const withLeader = (stream: Stream): Stream =>
    stream
      .opened('n1')
      .opened('n2')
      .opened('n3')
      .sent('n2', 'n1', vote(2))
      .wrote('n1', { entries: [configured(1, 1), noop(2, 2)] })
      .step('n1', leads)
      .step('n1', { ...leads, commit: 2 });
  const appends = (stream: Stream, index: number, configuration: Configuration): Stream =>
    stream.wrote('n1', { entries: [configured(index, 2, 'c1', configuration)] });

  test('reports a change of voters without a joint configuration', () => {
    const single = votersOf('3.2', 'n1', 'n2', 'n3', 'n4');
    expect(
      check((stream) => appends(withLeader(stream), 3, single).step('n1', { ...leads, commit: 3 })),
    ).toBe(
      'n1 marked configuration 3.2 as committed, voters n1 n2 n3 n4, which may not follow 1.1: voters n1 n2 n3',
    );
  });

  test('reports a joint configuration followed by voters that match neither of its two sets', () => {
    const through = (last: Configuration): string | null =>
      check((stream) => {
        appends(withLeader(stream), 3, joint('3.2', ['n1', 'n2', 'n3', 'n4'], ['n1', 'n2', 'n3']));
        stream.step('n1', { ...leads, commit: 3 });
        return appends(stream, 4, last).step('n1', { ...leads, commit: 4 });
      });
    expect(through(votersOf('4.2', 'n1', 'n2', 'n4'))).toMatch(/4\.2 as committed, .* may not follow 3\.2/);
    expect(through(votersOf('4.2', 'n4', 'n3', 'n2', 'n1'))).toBe(null);
    expect(through(votersOf('4.2', 'n1', 'n2', 'n3'))).toBe(null);
  });

  test('reports a configuration whose id does not match the index and term of its entry', () => {
    expect(check((stream) => appends(withLeader(stream), 3, votersOf('1.1', 'n1', 'n2', 'n3')))).toBe(
      'n1 wrote configuration 1.1 as entry 3 of term 2, but the id does not match that index and term',
    );
  });

  test('reports a replica that does not use the latest configuration in its log', () => {
    const uses = (configuration: Configuration): string | null =>
      check((stream) =>
        appends(withLeader(stream), 3, joint('3.2', ['n1'], ['n1', 'n2', 'n3'])).step('n1', {
          ...leads,
          commit: 2,
          configuration,
        }),
      );
    expect(uses(votersOf('1.1', 'n1', 'n2', 'n3'))).toBe(
      'n1 uses configuration 1.1, but the latest in its log is 3.2: voters n1 with outgoing n1 n2 n3',
    );
    expect(uses(joint('3.2', ['n1'], ['n1', 'n2', 'n3']))).toBe(null);
  });

  test('requires a joint configuration to be dropped when its entry is truncated, and kept across a restart', () => {
    const uncommitted = joint('3.2', ['n1'], ['n1', 'n2', 'n3']);
    const first = votersOf('1.1', 'n1', 'n2', 'n3');
    const checkAfter = (change: (stream: Stream) => Stream, configuration: Configuration): string | null =>
      check((stream) =>
        change(appends(withLeader(stream), 3, uncommitted)).step('n1', { term: 2, commit: 2, configuration }),
      );
    const cut = (stream: Stream): Stream => stream.wrote('n1', { cutFrom: 3 });
    const restarted = (stream: Stream): Stream =>
      stream.crashed('n1').opened('n1', {
        log: [1, 2, 2],
        configurations: [configured(1, 1), configured(3, 2, 'c1', uncommitted)],
      });
    expect(checkAfter(cut, first)).toBe(null);
    expect(checkAfter(cut, uncommitted)).toMatch(
      /uses configuration 3\.2, but the latest in its log is 1\.1/,
    );
    expect(checkAfter(restarted, uncommitted)).toBe(null);
    expect(checkAfter(restarted, first)).toMatch(
      /uses configuration 1\.1, but the latest in its log is 3\.2/,
    );
  });

  test('reports a snapshot whose configuration was not in force at its index', () => {
    const uncommitted = joint('3.2', ['n1'], ['n1', 'n2', 'n3']);
    const stored = (configuration: Configuration): string | null =>
      check((stream) =>
        appends(withLeader(stream), 3, uncommitted).snapshotStored('n1', snapshotAt(2, 2, configuration)),
      );
    expect(stored(uncommitted)).toBe(
      'n1 stored a snapshot after entry 2 with configuration 3.2, but 1.1 was in force there: voters n1 n2 n3',
    );
    expect(stored(votersOf('1.1', 'n1', 'n2', 'n3'))).toBe(null);
  });

  test('reports a compacted or recovered log with the wrong configuration at its compaction point', () => {
    const other = votersOf('1.1', 'n1', 'n2');
    expect(check((stream) => withLeader(stream).wrote('n1', { floor: floorAt(2, 2, other) }))).toMatch(
      /^n1 compacted its log so that it begins after entry 2 with configuration 1\.1, but 1\.1 was in force there: voters n1 n2 n3$/,
    );
    const recovered = (floor: ReturnType<typeof floorAt>): string | null =>
      check((stream) => withLeader(stream).crashed('n1').opened('n1', { floor }));
    expect(recovered(floorAt(2, 2, other))).toMatch(/^n1 recovered a log that begins after entry 2/);
    expect(recovered({ index: 2, term: 2, configuration: null })).toMatch(/with no configuration, but 1\.1/);
    expect(recovered(floorAt(2, 2))).toBe(null);
  });

  test('reports two different configurations committed at the same index', () => {
    const other = joint('3.2', ['n1', 'n2'], ['n1', 'n2', 'n3']);
    const follows = (configuration: Configuration): string | null =>
      check((stream) => {
        appends(withLeader(stream), 3, joint('3.2', ['n1'], ['n1', 'n2', 'n3'])).step('n1', {
          ...leads,
          commit: 3,
        });
        const entries = [configured(1, 1), noop(2, 2), configured(3, 2, 'c1', configuration)];
        return stream.wrote('n2', { entries }).step('n2', { term: 2, commit: 3 });
      });
    expect(follows(other)).toBe(
      'n2 marked configuration 3.2 as committed, but entry 3 was already committed with a different configuration 3.2',
    );
    expect(follows(joint('3.2', ['n1'], ['n1', 'n2', 'n3']))).toBe(null);
  });

  test('reports a leader that was not elected by a quorum of its own configuration', () => {
    const elected = (...voters: readonly string[]): string | null =>
      check((stream) => {
        for (const id of ['n1', 'n2', 'n3', 'n4']) stream.opened(id);
        for (const id of voters) stream.sent(id, 'n1', vote(2));
        return stream.wrote('n1', { entries: [configured(1, 1), noop(2, 2)] }).step('n1', leads);
      });
    expect(elected('n4')).toBe(
      'n1 leads term 2 with configuration 1.1, voters n1 n2 n3, but only n1, n4 voted for it',
    );
    expect(elected('n4', 'n3')).toBe(null);
    const emptied = check((stream) =>
      stream
        .opened('n1')
        .opened('n2', { incarnation: 'emptied' })
        .sent('n2', 'n1', vote(2))
        .wrote('n1', { entries: [configured(1, 1)] })
        .step('n1', leads),
    );
    expect(emptied).toMatch(/but only n1, n2 voted for it/);
  });

  test('requires votes from a majority of both voter sets in a joint configuration', () => {
    const elected = (...voters: readonly string[]): string | null =>
      check((stream) => {
        for (const id of ['n1', 'n2', 'n3', 'n4', 'n5']) stream.opened(id);
        for (const id of voters) stream.sent(id, 'n1', vote(2));
        const change = joint('2.1', ['n1', 'n4', 'n5'], ['n1', 'n2', 'n3']);
        return stream
          .wrote('n1', { entries: [configured(1, 1), configured(2, 1, 'c1', change), noop(3, 2)] })
          .step('n1', leads);
      });
    expect(elected('n4', 'n5')).toMatch(/but only n1, n4, n5 voted for it/);
    expect(elected('n2', 'n3')).toMatch(/but only n1, n2, n3 voted for it/);
    expect(elected('n2', 'n4')).toBe(null);
  });

  test('reports a leader whose configuration has a quorum disjoint from a quorum of the committed one (Ongaro 2015)', () => {
    const four = votersOf('1.1', 'n1', 'n2', 'n3', 'n4');
    // n1 adds n5 in term 2 and is deposed. n2 removes n1 in term 3 and commits that. Then n1 is elected
    // again.
    const story = (stream: Stream): Stream => {
      for (const id of ['n1', 'n2', 'n3', 'n4', 'n5']) stream.opened(id);
      const first = configured(1, 1, 'c1', four);
      stream
        .sent('n2', 'n1', vote(2))
        .sent('n3', 'n1', vote(2))
        .wrote('n1', { entries: [first] });
      stream.step('n1', leads).step('n1', { ...leads, commit: 1 });
      appends(stream, 2, votersOf('2.2', 'n1', 'n2', 'n3', 'n4', 'n5')).step('n1', { term: 2, commit: 1 });
      stream.sent('n3', 'n2', vote(3)).sent('n4', 'n2', vote(3));
      const removed = joint('2.3', ['n2', 'n3', 'n4'], ['n1', 'n2', 'n3', 'n4']);
      const left = votersOf('3.3', 'n2', 'n3', 'n4');
      const entries = [first, configured(2, 3, 'c1', removed), configured(3, 3, 'c1', left)];
      stream.wrote('n2', { entries }).step('n2', { role: 'leader', term: 3, commit: 3 });
      stream.sent('n4', 'n1', vote(4)).sent('n5', 'n1', vote(4));
      return stream.step('n1', { role: 'leader', term: 4, commit: 1 });
    };
    expect(check(story)).toMatch(
      /^n1 leads term 4 with configuration 2\.2, voters n1 n2 n3 n4 n5, but 3\.3 is committed, voters n2 n3 n4: .* and .* are disjoint quorums$/,
    );
  });

  test('reports a configuration that lists a member again (same id and storage incarnation) after it was permanently replaced', () => {
    const emptied = { id: 'n3', incarnation: 'emptied' };
    const replaced = (last: (id: string) => Configuration): string | null =>
      check((stream) => {
        const outgoing = votersOf('3.2', 'n1', 'n2', 'n3').voters;
        appends(withLeader(stream), 3, { ...votersOf('3.2', 'n1', 'n2', emptied), outgoing });
        stream.step('n1', { ...leads, commit: 3 });
        appends(stream, 4, { ...votersOf('4.2', 'n1', 'n2', emptied), retired: [memberOf('n3')] });
        stream.step('n1', { ...leads, commit: 4 });
        return appends(stream, 5, last('5.2'));
      });
    expect(
      replaced((id) => ({ ...votersOf(id, 'n1', 'n2', emptied), learners: votersOf(id, 'n3').voters })),
    ).toBe(
      'n1 wrote configuration 5.2 as entry 5 of term 2, and it lists n3 as incarnation disk-of-n3, which was permanently replaced',
    );
    expect(replaced((id) => votersOf(id, 'n1', 'n2', emptied))).toBe(null);
  });
});

describe('the quorum arithmetic of the membership change checker', () => {
  const set = fc.subarray(['n1', 'n2', 'n3', 'n4', 'n5'], { minLength: 1 });
  const any = fc
    .tuple(set, fc.option(set, { nil: [] }))
    .map(([voters, outgoing]) => joint('1.1', voters, outgoing));

  test('disjointQuorums returns valid, disjoint quorums, and finds none for configurations that may follow each other', async () => {
    const cases = { disjoint: 0, successive: 0 };
    await fc.assert(
      fc.property(any, any, (a, b) => {
        const disjoint = disjointQuorums(a, b);
        if (disjoint) {
          cases.disjoint += 1;
          const [here, there] = disjoint.map((identities) => new Set(identities));
          expect(isQuorum(a, here ?? new Set()) && isQuorum(b, there ?? new Set())).toBe(true);
          expect([...(here ?? [])].some((identity) => there?.has(identity))).toBe(false);
        }
        if (mayFollow(a, b)) {
          cases.successive += 1;
          expect(disjoint).toBe(null);
        }
      }),
      { numRuns: 3_000 },
    );
    expect(cases.disjoint).toBeGreaterThan(0);
    expect(cases.successive).toBeGreaterThan(0);
  });

  test.each<[string, Configuration, Configuration, boolean]>([
    [
      'three voters and four voters have no disjoint quorums',
      votersOf('1.1', 'n1', 'n2', 'n3'),
      votersOf('2.1', 'n1', 'n2', 'n3', 'n4'),
      false,
    ],
    [
      'three voters and five voters have disjoint quorums',
      votersOf('1.1', 'n1', 'n2', 'n3'),
      votersOf('2.1', 'n1', 'n2', 'n3', 'n4', 'n5'),
      true,
    ],
    [
      'three voters and their joint configuration with five have no disjoint quorums',
      votersOf('1.1', 'n1', 'n2', 'n3'),
      joint('2.1', ['n1', 'n2', 'n3', 'n4', 'n5'], ['n1', 'n2', 'n3']),
      false,
    ],
    [
      'two incarnations of the same single voter have disjoint quorums',
      votersOf('1.1', 'n1'),
      votersOf('2.1', { id: 'n1', incarnation: 'emptied' }),
      true,
    ],
    [
      'the empty configuration has no quorum that is disjoint from another configuration',
      votersOf('0.0'),
      votersOf('1.1', 'n1'),
      false,
    ],
  ])('determines whether two configurations have disjoint quorums: %s', (_name, a, b, disjoint) => {
    expect(disjointQuorums(a, b) !== null).toBe(disjoint);
    expect(disjointQuorums(b, a) !== null).toBe(disjoint);
  });

  test('a quorum needs more than half of each voter set', () => {
    const agreed = (...ids: readonly string[]): Set<string> =>
      new Set(ids.map((id) => identityKey(memberOf(id))));
    const four = votersOf('1.1', 'n1', 'n2', 'n3', 'n4');
    expect([isQuorum(four, agreed('n1', 'n2')), isQuorum(four, agreed('n1', 'n2', 'n3'))]).toEqual([
      false,
      true,
    ]);
    const change = joint('2.1', ['n5'], ['n1', 'n2', 'n3']);
    expect([isQuorum(change, agreed('n1', 'n2')), isQuorum(change, agreed('n1', 'n2', 'n5'))]).toEqual([
      false,
      true,
    ]);
  });
});

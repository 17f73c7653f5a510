import { describe, expect, test } from 'vitest';
import { CommitQuorum } from '../../../../lab/worlds/checkers/raft/commit-quorum.ts';
import type { Configuration } from '../../../../src/raft/membership/configuration.ts';
import { configured, memberOf, noop, type Stream, threeVoters, votersOf } from '../stream.ts';
import { violationMessage } from '../violation-message.ts';

describe('the checker that a committed entry is durable on a quorum (commit-quorum)', () => {
  const check = (feed: (stream: Stream) => Stream): string | null =>
    violationMessage(new CommitQuorum(), feed);
  const log = [configured(1, 1), noop(2, 2)];
  const withLeader = (stream: Stream): Stream =>
    stream
      .opened('n1')
      .opened('n2')
      .opened('n3')
      .wroteDurably('n1', { term: 2, vote: 'n1', entries: log })
      .step('n1', { role: 'leader', term: 2 });
  const commits = { role: 'leader', term: 2, commit: 2 } as const;

  test('reports a leader that commits an entry that only it holds', () => {
    expect(check((stream) => withLeader(stream).step('n1', commits))).toBe(
      'n1 marked entry 2 of term 2 as committed, but of 3 voters only n1 held it durably',
    );
  });

  test('counts a follower toward the quorum only once its copy of the entry is durable', () => {
    const written = (stream: Stream): Stream => withLeader(stream).wrote('n2', { entries: log });
    expect(check((stream) => written(stream).step('n1', commits))).toMatch(/only n1 held it durably/);
    expect(check((stream) => written(stream).persisted('n2').step('n1', commits))).toBe(null);
  });

  test('accepts a commit index that a leader sent to followers just before it stopped, although the checker never saw the leader in that state', () => {
    const replicated = (stream: Stream): Stream => withLeader(stream).wroteDurably('n2', { entries: log });
    const follows = { term: 2, commit: 2 } as const;
    expect(check((stream) => replicated(stream).step('n2', follows))).toMatch(
      /but no leader has committed beyond 0$/,
    );
    const announced = (stream: Stream): Stream => replicated(stream).committed('n1', 2, 2).stopped('n1');
    expect(check((stream) => announced(stream).step('n2', follows))).toBe(null);
  });

  test("accepts a follower's step that overtakes the leader's, and still judges the leader's", () => {
    const overtaken = (stream: Stream): Stream =>
      withLeader(stream)
        .wrote('n2', { entries: log })
        .committed('n1', 2, 2)
        .step('n2', { term: 2, commit: 2 });
    expect(check(overtaken)).toBe(null);
    expect(check((stream) => overtaken(stream).step('n1', commits))).toMatch(/only n1 held it durably/);
    const alone = (stream: Stream): Stream =>
      withLeader(stream).wrote('n2', { entries: log }).committed('n2', 2, 2);
    expect(check((stream) => alone(stream).step('n2', { term: 2, commit: 2 }))).toMatch(
      /no leader has committed/,
    );
  });

  test('does not count a follower whose pending write truncates the entry', () => {
    expect(
      check((stream) =>
        withLeader(stream)
          .wroteDurably('n2', { entries: log })
          .wrote('n2', { cutFrom: 2, entries: [noop(2, 3)] })
          .step('n1', commits),
      ),
    ).toMatch(/only n1 held it durably/);
  });

  test('does not count a replica toward the quorum if it has the id of a voter but a new storage (incarnation)', () => {
    expect(
      check((stream) =>
        withLeader(stream)
          .opened('n2', { incarnation: 'emptied' })
          .wroteDurably('n2', { entries: log })
          .step('n1', commits),
      ),
    ).toMatch(/only n1 held it durably/);
  });

  test('does not count learners', () => {
    const [n1, n2, n3] = threeVoters.voters;
    if (!n1 || !n2 || !n3) throw new Error('expected three voters');
    const configuration = { id: '1.1', voters: [n1, n3], outgoing: [], learners: [n2], retired: [] };
    expect(
      check((stream) =>
        withLeader(stream)
          .wroteDurably('n2', { entries: log })
          .step('n1', { ...commits, configuration }),
      ),
    ).toMatch(/of 2 voters only n1 held it durably/);
  });

  test('requires a majority of both voter sets in a joint configuration', () => {
    const old = { ...memberOf('n9'), address: 'n9' };
    const configuration = { ...threeVoters, outgoing: [old] };
    expect(
      check((stream) =>
        withLeader(stream)
          .wroteDurably('n2', { entries: log })
          .step('n1', { ...commits, configuration }),
      ),
    ).toMatch(/of 1 voters none held it durably/);
  });

  test('accepts a leader that commits and switches to the next configuration in one step', () => {
    const configuration = votersOf('3.2', 'n1', 'n2', 'n3', 'n4');
    const switchingFrom = (before?: Configuration): string | null =>
      check((stream) =>
        withLeader(stream)
          .wroteDurably('n2', { entries: log })
          .wrote('n1', { entries: [configured(3, 2, 'c1', configuration)] })
          .step('n1', { ...commits, before }),
      );
    expect(switchingFrom(threeVoters)).toBe(null);
    expect(switchingFrom()).toMatch(/of 4 voters only n1, n2 held it durably/);
  });

  test('reports a leader that commits an entry from an older term by counting replicas (figure 8)', () => {
    expect(
      check((stream) =>
        withLeader(stream)
          .wroteDurably('n2', { entries: log })
          .wroteDurably('n1', { term: 4, entries: [noop(3, 4)] })
          .step('n1', { role: 'leader', term: 4 })
          .step('n1', { role: 'leader', term: 4, commit: 2 }),
      ),
    ).toBe(
      'n1 marked entry 2 of term 2 as committed while it led term 4, by counting the replicas of an entry from an older term',
    );
  });

  test('reports a follower that commits ahead of every leader, commits a different entry, or commits beyond its log', () => {
    expect(
      check((stream) => withLeader(stream).wrote('n2', { entries: log }).step('n2', { term: 2, commit: 2 })),
    ).toBe('n2 marked entry 2 of term 2 as committed, but no leader has committed beyond 0');
    const committed = (stream: Stream): Stream =>
      withLeader(stream).wroteDurably('n2', { entries: log }).step('n1', commits);
    expect(
      check((stream) =>
        committed(stream)
          .wrote('n3', { entries: [configured(1, 1), noop(2, 1)] })
          .step('n3', { term: 2, commit: 2 }),
      ),
    ).toBe('n3 marked entry 2 of term 1 as committed, but the committed entry at that index has term 2');
    expect(check((stream) => committed(stream).step('n3', { term: 2, commit: 2 }))).toBe(
      'n3 marked entry 2 as committed, but its log ends at 0',
    );
  });

  test('accepts a leader that commits and steps down in the same step', () => {
    expect(
      check((stream) =>
        withLeader(stream).wroteDurably('n2', { entries: log }).step('n1', { term: 3, commit: 2 }),
      ),
    ).toBe(null);
  });

  test('accepts a restarted replica that treats already applied entries as committed, although its reopened log lacks them', () => {
    expect(
      check((stream) =>
        withLeader(stream)
          .wroteDurably('n2', { entries: log })
          .step('n1', commits)
          .opened('n3', { applied: 2 })
          .step('n3', { term: 2, commit: 2, applied: 2 }),
      ),
    ).toBe(null);
  });
});

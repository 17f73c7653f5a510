import { describe, expect, test } from 'vitest';
import { ChangingCluster } from '../changing-cluster.ts';

/**
 * Returns a cluster of a, b and c in which leader a has proposed its own removal. No message is delivered
 * yet.
 */
function removing(): ChangingCluster {
  const cluster = new ChangingCluster('abc').ledBy('a', 200);
  cluster.change('a', { remove: ['a'] });
  return cluster;
}

/**
 * Runs the removal until a has appended the new configuration (entry 4), which no follower has acknowledged.
 */
function inNewConfiguration(): ChangingCluster {
  const cluster = removing();
  cluster.settle(({ message }) => !('matchIndex' in message) || message.matchIndex < 4);
  expect(cluster.membersAt('a')).toBe('bc||');
  return cluster;
}

describe('removing the current leader (dissertation 4.2.2)', () => {
  test('the leader keeps replicating under an uncommitted configuration that excludes it', () => {
    const cluster = inNewConfiguration();
    expect(cluster.propose('a', 'x')).toMatchObject({ accepted: true });
    cluster.settle(({ message }) => message.kind === 'AppendEntries');
    expect(cluster.core('b').state.log.lastIndex).toBe(5);
  });

  test('the leader does not count itself in majorities of the new configuration', () => {
    const cluster = inNewConfiguration();
    const accepted = { kind: 'AppendEntriesResponse', accepted: true, term: 2, verifiedIndex: 4 } as const;
    const acknowledge = (id: string) => {
      const { self } = cluster.core(id).state;
      const { clusterId, group } = cluster.core('a').state;
      const to = cluster.core('a').state.self;
      cluster.deliver({ clusterId, group, from: self, to, message: { ...accepted, matchIndex: 4 } });
    };
    acknowledge('b');
    // a and b have entry 4, but only b counts, and one of two voters is not a majority.
    expect(cluster.committedBy('a')).toBe(3);
    acknowledge('c');
    expect(cluster.committedBy('a')).toBe(4);
  });

  test('the leader steps down once the new configuration is committed, and notifies its followers', () => {
    const cluster = removing();
    cluster.settle();
    expect(cluster.core('a').state).toMatchObject({ role: 'follower', removed: true, commitIndex: 4 });
    // The leader's final heartbeats carried the new commit index to the followers.
    expect(cluster.committedBy('b')).toBe(4);
    expect(cluster.committedBy('c')).toBe(4);
    expect(cluster.core('a').propose(cluster.now, [{ kind: 'noop' }])).toMatchObject({
      reason: 'not-leader',
    });
  });

  test('the removed leader never campaigns again, and another server takes over', () => {
    const cluster = removing();
    cluster.run(5000);
    expect(cluster.core('a').deadline).toBeNull();
    expect(cluster.leaders.map(({ id }) => 'bc'.includes(id))).toEqual([true]);
  });

  test('before C_new is committed, the removed leader may be the only electable server (figure 4.6)', () => {
    // In a cluster of a and b, a removes itself and crashes after appending C_new but before replicating it.
    const cluster = new ChangingCluster('ab').ledBy('a', 200);
    cluster.change('a', { remove: ['a'] });
    cluster.settle(({ message }) => message.kind !== 'AppendEntries' || message.prevLogIndex < 3);
    expect(cluster.membersAt('a')).toBe('b||');
    expect(cluster.membersAt('b')).toBe('b|ab|');
    cluster.crash('a');
    cluster.run(5000);
    // b is in the joint configuration and needs the vote of a, whose log is longer, so b cannot be elected.
    expect(cluster.leaders).toEqual([]);
    cluster.start('a');
    cluster.run(10_000);
    expect(cluster.membersAt('b')).toBe('b||');
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['b']);
    expect(cluster.eventsOf('a', 'removed')).toHaveLength(1);
  });
});

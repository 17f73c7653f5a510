import { describe, expect, test } from 'vitest';
import type { Heartbeat } from '../../../src/raft/message.ts';
import { appendEntries, heartbeatResponse } from '../../support/messages.ts';
import { Cluster } from '../cluster.ts';
import { logOf, memberOf, votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

function heartbeat(round: number, freshness: Heartbeat['freshness'] = null): Heartbeat {
  return { kind: 'Heartbeat', term: 1, round, leaderCommit: 0, freshness };
}

describe("a follower's upper bound on the staleness of its local reads", () => {
  /** Returns a follower that has just sent a heartbeat response stamped with its local time, 1000. */
  function stamped(): Single {
    const n1 = new Single({ options: { clockGapMs: 1_000_000 } });
    n1.now = 1000;
    n1.receive('n2', heartbeat(1));
    expect(n1.takeSent()).toMatchObject([{ stamp: 1000 }]);
    return n1;
  }

  test('is the age of a timestamp that the follower sent in a heartbeat response and the leader later echoed', () => {
    const n1 = stamped();
    n1.now = 1200;
    n1.receive('n2', heartbeat(2, { boot: 1, stamp: 1000, index: 0 }));
    expect(n1.core.staleness(1250)).toBe(250);
  });

  test('is unknown after its clock steps back, until the leader echoes a timestamp from a later heartbeat response', () => {
    const n1 = stamped();
    // After the step back, the follower cannot know how long ago its clock read 1000.
    n1.at(400);
    n1.receive('n2', heartbeat(2, { boot: 1, stamp: 1000, index: 0 }));
    expect(n1.core.staleness(400)).toBe(null);
    n1.now = 500;
    n1.receive('n2', heartbeat(3));
    expect(n1.takeSent().at(-1)).toMatchObject({ stamp: 1100 });
    n1.receive('n2', heartbeat(4, { boot: 1, stamp: 1100, index: 0 }));
    expect(n1.core.staleness(520)).toBe(20);
  });

  test('is not established when the leader echoes a follower timestamp from before a restart or from the future', () => {
    const n1 = stamped();
    n1.receive('n2', heartbeat(2, { boot: 2, stamp: 900, index: 0 }));
    n1.receive('n2', heartbeat(3, { boot: 1, stamp: 1001, index: 0 }));
    expect(n1.core.staleness(1100)).toBe(null);
  });

  test('is established only once the follower has applied the commit index that the leader sent with the echoed timestamp', () => {
    const n1 = stamped();
    n1.now = 1100;
    n1.receive('n2', heartbeat(2, { boot: 1, stamp: 1000, index: 1 }));
    expect(n1.core.staleness(1100)).toBe(null);
    const entries = [] as const;
    n1.receive('n2', appendEntries({ term: 1, prev: [1, 1], entries, leaderCommit: 1 }));
    n1.core.applied(1150, 1);
    expect(n1.core.staleness(1150)).toBe(150);
  });
});

describe("a leader's upper bound on the staleness of its local reads", () => {
  test("is unknown until an entry from the leader's term is committed", () => {
    const n1 = new Single().lead();
    n1.receive('n2', heartbeatResponse({ term: 2, round: 1, matchIndex: 0, stamp: 70 }));
    expect(n1.core.staleness(n1.now)).toBe(null);
    expect(n1.state.progress.map(({ stamped }) => stamped)).toEqual([null, null]);
  });

  test('is 0 for a sole voter, although it sends no heartbeats', () => {
    const cluster = new Cluster(['n1']);
    cluster.run(10);
    expect(cluster.staleness('n1')).toBe(0);
    cluster.run(5000);
    expect(cluster.staleness('n1')).toBe(0);
  });

  test('is unknown for a sole voter that has just started and applied nothing, even though it is a quorum by itself', () => {
    const configuration = { ...votersOf('n1'), learners: [memberOf('n2')] };
    const n1 = new Single({ entries: logOf(configuration, [1, 1, 1]) }).persistAll();
    expect(n1.state).toMatchObject({ role: 'leader', appliedIndex: 0 });
    expect(n1.takeSent().map(({ kind }) => kind)).toContain('Heartbeat');
    expect(n1.core.staleness(0)).toBe(null);
  });

  test('is unknown for a sole voter until it has applied all committed entries', () => {
    const n1 = new Single({ configuration: votersOf('n1') }).persistAll();
    expect(n1.core.staleness(0)).toBe(null);
    n1.core.applied(10, 1);
    n1.drain();
    expect(n1.core.staleness(20)).toBe(null);
    n1.core.applied(20, 2);
    expect(n1.core.staleness(30)).toBe(0);
  });
});

describe('a read of a follower that has no bound on its staleness', () => {
  /** Returns a follower whose read of time 1000 the leader has granted at time 1030. */
  function granted(lease: boolean, index: number, meanwhile = (_: Single) => {}): Single {
    const n1 = new Single({ options: { clockGapMs: 1_000_000 } });
    n1.now = 1000;
    n1.receive('n2', heartbeat(1));
    const readId = n1.core.requestRead(1000, lease);
    meanwhile(n1);
    n1.now += 30;
    return n1.drain().receive('n2', { kind: 'ReadIndexResponse', term: 1, readId, index });
  }

  test('gives it one, which counts from the request and not from the response', () => {
    expect(granted(false, 0).core.staleness(1050)).toBe(50);
  });

  test('gives it none until it has applied the read index', () => {
    expect(granted(false, 1).core.staleness(1050)).toBe(null);
  });

  test('gives it none if a lease may have granted the read', () => {
    expect(granted(true, 0).core.staleness(1050)).toBe(null);
  });

  test('gives it none if its clock has stepped back since the request', () => {
    expect(granted(false, 0, (n1) => n1.at(400)).core.staleness(450)).toBe(null);
  });

  test('does not count from a later read, which the response does not cover', () => {
    const later = (n1: Single) => {
      n1.drain().now = 1020;
      n1.core.requestRead(1020, false);
    };
    expect(granted(false, 0, later).core.staleness(1050)).toBe(50);
  });
});

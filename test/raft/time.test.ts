import { describe, expect, test } from 'vitest';
import type { HeartbeatResponse } from '../../src/raft/message.ts';
import { earliest, noTimers } from '../../src/raft/timers.ts';
import { heartbeatResponse, requestVote } from '../support/messages.ts';
import { votersOf } from './sample-log.ts';
import { Single } from './single.ts';

const heartbeat = { kind: 'Heartbeat', term: 1, round: 1, leaderCommit: 0, freshness: null } as const;
const responseTo = (round: number, matchIndex = 0): HeartbeatResponse =>
  heartbeatResponse({ term: 2, round, matchIndex });

describe("the deadline at which the Raft core's next timer is due", () => {
  test('a tick before the deadline is a no-op', () => {
    const n1 = new Single();
    const due = n1.core.deadline ?? 0;
    for (let now = 0; now < due; now += 50) n1.at(now);
    expect(n1.core.deadline).toBe(due);
    expect(n1.state.role).toBe('follower');
    expect(n1.takeSent()).toEqual([]);
  });

  test('each heartbeat restarts the election timer with a new random timeout', () => {
    const n1 = new Single();
    const waits = new Set<number>();
    for (let now = 0; now < 4000; now += 100) {
      n1.now = now;
      n1.receive('n2', heartbeat);
      const wait = (n1.core.deadline ?? 0) - now;
      expect(wait).toBeGreaterThanOrEqual(500);
      expect(wait).toBeLessThan(1000);
      waits.add(wait);
    }
    expect(waits.size).toBeGreaterThan(20);
  });

  test("a leader's next deadline is its heartbeat, which goes to every peer with a new round number", () => {
    const n1 = new Single().lead();
    const elected = n1.now;
    expect(n1.core.deadline).toBe(elected + 100);
    n1.at(elected + 100);
    expect(n1.takeSent()).toEqual([
      { kind: 'Heartbeat', term: 2, round: 2, leaderCommit: 0, freshness: null },
      { kind: 'Heartbeat', term: 2, round: 2, leaderCommit: 0, freshness: null },
    ]);
    expect(n1.core.deadline).toBe(elected + 200);
  });

  test('fractional times after a backward clock step never produce a deadline at which no timer fires', () => {
    const n1 = new Single();
    n1.now = 1000.1;
    n1.receive('n2', heartbeat);
    n1.now = 333.3;
    n1.receive('n2', heartbeat);
    for (let turn = 0; turn < 100; turn += 1) {
      const due = n1.core.deadline ?? 0;
      n1.at(due);
      expect(n1.core.deadline).toBeGreaterThan(due);
    }
  });

  test('a time that is NaN makes the core throw', () => {
    expect(() => new Single().core.tick(Number.NaN)).toThrow('the clock returned NaN');
  });
});

describe('a clock that steps back', () => {
  test('is one anomaly, even if it goes so far back that the correction is rounded', () => {
    for (let microseconds = 1; microseconds <= 20; microseconds += 1) {
      const n1 = new Single();
      n1.now = 300 + microseconds / 1000;
      n1.receive('n2', heartbeat);
      for (const _ of [1, 2, 3]) n1.at(-86_400_000.001);
      expect(n1.state.clockAnomalies, `${microseconds} µs`).toBe(1);
    }
  });

  test("is counted as an anomaly, and the core's time continues from its last value", () => {
    const n1 = new Single();
    n1.now = 300;
    n1.receive('n2', heartbeat);
    n1.at(100);
    expect(n1.state.now).toBe(300);
    expect(n1.state.clockAnomalies).toBe(1);
    expect(n1.events).toContainEqual({ kind: 'clock-anomaly', anomaly: 'backward', byMs: 200 });
    n1.at(150);
    expect(n1.state.now).toBe(350);
    expect(n1.state.clockAnomalies).toBe(1);
    // The deadline is expressed on the caller's clock, not on the core's adjusted one.
    expect(n1.core.deadline).toBeGreaterThanOrEqual(100 + 500);
    expect(n1.core.deadline).toBeLessThan(100 + 1000);
  });

  test('restarts the period in which the replica refuses to vote', () => {
    const n1 = new Single();
    n1.at(400);
    n1.at(100);
    const request = requestVote({ term: 2, lastLog: [1, 1] });
    n1.now = 599;
    n1.receive('n2', request);
    expect(n1.state.hardState.term).toBe(1);
    n1.now = 600;
    n1.receive('n2', request);
    expect(n1.state.hardState.term).toBe(2);
  });
});

describe('a call into the Raft core long after its next timer was due, as after a process pause', () => {
  test('is a clock anomaly only if it is more than clockGapMs late', () => {
    const atMost = new Single();
    atMost.at((atMost.core.deadline ?? 0) + 250);
    expect(atMost.state.clockAnomalies).toBe(0);
    expect(atMost.state.role).toBe('pre-candidate');
    const more = new Single();
    more.at((more.core.deadline ?? 0) + 251);
    expect(more.events).toEqual([{ kind: 'clock-anomaly', anomaly: 'gap', byMs: 251 }]);
  });

  test("does not start a campaign, because the leader's heartbeats may still be waiting to be read", () => {
    const n1 = new Single();
    n1.at((n1.core.deadline ?? 0) + 5000);
    expect(n1.state.role).toBe('follower');
    expect(n1.core.deadline).toBeGreaterThanOrEqual(n1.now + 500);
  });

  test('ends a campaign', () => {
    const n1 = new Single();
    n1.at(n1.core.deadline ?? 0);
    expect(n1.state.role).toBe('pre-candidate');
    n1.now += 5000;
    n1.receive('n2', { kind: 'PreVoteResponse', term: 2, granted: true });
    expect(n1.state.role).toBe('follower');
    expect(n1.state.hardState.term).toBe(1);
  });

  test('does not count the delay against the time in which a leader must hear from a quorum', () => {
    const n1 = new Single().lead();
    n1.receive('n2', responseTo(1));
    n1.at(n1.now + 100 + 10_000);
    expect(n1.state.clockAnomalies).toBe(1);
    expect(n1.takeSent().map(({ kind }) => kind)).toContain('Heartbeat');
    // The leader had used 100 ms of its 500 ms before the gap.
    const resumedAt = n1.now;
    for (let time = 100; time < 400; time += 100) n1.at(resumedAt + time);
    n1.at(resumedAt + 399);
    expect(n1.state.role).toBe('leader');
    n1.at(resumedAt + 400);
    expect(n1.state.role).toBe('follower');
  });

  test('still counts a delayed heartbeat response as contact at the time when its round was sent', () => {
    const n1 = new Single().lead();
    const sentAt = n1.state.rounds.at(-1)?.sentAt;
    n1.now += 10_000;
    n1.receive('n2', responseTo(1));
    expect(n1.state.quorumConfirmedAt).toBe(sentAt);
  });

  test('does not keep an isolated leader in place indefinitely if it happens repeatedly', () => {
    const n1 = new Single().lead();
    let turns = 0;
    for (; n1.state.role === 'leader' && turns < 1000; turns += 1) n1.at(n1.now + 400);
    expect(turns).toBe(5);
  });

  test('does not depose a leader whose followers respond, even if it happens repeatedly', () => {
    const n1 = new Single().lead();
    for (let turn = 0; turn < 100; turn += 1) {
      const { lastRound } = n1.state;
      n1.now += 400;
      n1.receive('n2', responseTo(lastRound)).at(n1.now);
    }
    expect(n1.state.clockAnomalies).toBe(100);
    expect(n1.state.role).toBe('leader');
  });
});

describe('a divergence between the wall clock and the monotonic clock', () => {
  test('above clockGapMs makes a leader confirm its quorum again with a new heartbeat round', () => {
    const n1 = new Single().lead();
    const before = n1.state.lastRound;
    n1.core.clocksDiverged(n1.now, 251);
    n1.drain();
    expect(n1.events).toContainEqual({ kind: 'clock-anomaly', anomaly: 'wall-divergence', byMs: 251 });
    n1.receive('n2', responseTo(before));
    expect(n1.state.quorumConfirmedAt).toBe(null);
    n1.at(n1.now);
    n1.receive('n2', responseTo(before + 1));
    expect(n1.state.quorumConfirmedAt).toBe(n1.now);
  });

  test("below clockGapMs adds the difference to the age of the leader's peer contacts, lease and staleness bound", () => {
    const n1 = new Single({ options: { clockDriftMaxRatio: 0.1 } }).lead();
    n1.receive('n2', responseTo(1, 2));
    for (const index of [1, 2]) {
      n1.core.applied(n1.now, index);
      n1.drain();
    }
    n1.at(n1.now + 100).receive('n2', responseTo(2, 2));
    const { now } = n1;
    expect(n1.core.staleness(now)).toBe(0);
    for (const byMs of [100, -100, 150]) n1.core.clocksDiverged(now, byMs);
    expect(n1.state.clockAnomalies).toBe(0);
    expect(n1.core.staleness(now)).toBe(250);
    expect(n1.state.quorumConfirmedAt).toBe(now - 250);
    expect(n1.state.progress[0]).toMatchObject({ contactAt: now - 250, promisedUntil: now + 450 - 250 });
    // The same shift applies to a later response to a round that was sent before the divergence.
    n1.receive('n3', responseTo(2, 2));
    expect(n1.state.progress[1]).toMatchObject({ contactAt: now - 250 });
  });

  test("is added to a follower's staleness bound, even if the bound comes from an earlier timestamp that the leader echoes afterwards", () => {
    const n1 = new Single();
    n1.now = 1000;
    n1.receive('n2', heartbeat);
    n1.core.clocksDiverged(1000, 200);
    n1.receive('n2', { ...heartbeat, round: 2, freshness: { boot: 1, stamp: 1000, index: 0 } });
    expect(n1.takeSent().map((message) => 'stamp' in message && message.stamp)).toEqual([1000, 1200]);
    expect(n1.core.staleness(1000)).toBe(200);
    n1.receive('n2', { ...heartbeat, round: 3, freshness: { boot: 1, stamp: 1200, index: 0 } });
    expect(n1.core.staleness(1010)).toBe(10);
  });
  test('makes a leader step down within an election timeout if no follower responds', () => {
    const n1 = new Single().lead();
    n1.core.clocksDiverged(n1.now, 700);
    const from = n1.now;
    for (let time = 0; time < 500; time += 100) n1.at(from + time);
    expect(n1.state.role).toBe('leader');
    n1.at(from + 500);
    expect(n1.state.role).toBe('follower');
    expect(n1.state.clockAnomalies).toBe(1);
  });

  test('does not keep a sole voter from becoming leader', () => {
    const n1 = new Single({ configuration: votersOf('n1') });
    n1.core.clocksDiverged(0, 9000);
    n1.persistAll();
    expect(n1.state.role).toBe('leader');
  });
});

test.each(Object.keys(noTimers))('the %s timer sets the deadline exactly when it is the earliest', (name) => {
  const others = Object.fromEntries(Object.keys(noTimers).map((other) => [other, 20]));
  expect(earliest({ ...noTimers, [name]: 30 })).toBe(30);
  expect(earliest({ ...noTimers, ...others, [name]: 10 })).toBe(10);
  expect(earliest({ ...noTimers, ...others, [name]: 30 })).toBe(20);
});

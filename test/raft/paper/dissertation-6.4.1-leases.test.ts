import { describe, expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import { defaultRaftOptions, type RaftOptions, validateRaftOptions } from '../../../src/raft/options.ts';
import { holdsLease } from '../../../src/raft/reads/lease.ts';
import { heartbeatResponse, requestVote } from '../../support/messages.ts';
import { Cluster } from '../cluster.ts';
import { clusterWithLeader } from '../cluster-with-leader.ts';
import { Single } from '../single.ts';

const leased = (options: Partial<RaftOptions> = {}): Cluster =>
  clusterWithLeader({ clockDriftMaxRatio: 0.1, ...options });

const isLeased = (cluster: Cluster): boolean => {
  cluster.core('n1').staleness(cluster.timeOf(cluster.replica('n1')));
  return holdsLease(cluster.core('n1').state);
};

/**
 * Returns n1 as leader, after n2 reported a vote hold-off of `promiseMs` in response to heartbeat round 1.
 * That round was sent at the time of the election.
 */
function leaderWithHoldOff(promiseMs: number, options = {}): Single {
  const n1 = new Single({ options: { clockDriftMaxRatio: 0.2, clockGapMs: 1_000_000, ...options } }).lead();
  n1.receive('n2', heartbeatResponse({ term: 2, round: 1, matchIndex: 2, promiseMs }));
  return n1;
}

const dropAll = (): boolean => false;

describe('read leases, which use clocks to serve reads with fewer messages (dissertation 6.4.1)', () => {
  test('the lease starts when the heartbeat round is sent, and lasts as long as followers promise not to vote, minus clock drift', () => {
    const n1 = leaderWithHoldOff(500);
    const sentAt = n1.state.rounds[0]?.sentAt ?? 0;
    for (const [at, holds] of [
      [sentAt + 399, true],
      [sentAt + 400, false],
    ] as const) {
      n1.core.staleness(at);
      expect(holdsLease(n1.state), `${at - sentAt}`).toBe(holds);
    }
  });

  test('a late heartbeat response does not extend the lease', () => {
    const n1 = new Single({ options: { clockDriftMaxRatio: 0, clockGapMs: 1_000_000 } }).lead();
    const sentAt = n1.state.rounds[0]?.sentAt ?? 0;
    n1.now = sentAt + 450;
    n1.receive('n2', heartbeatResponse({ term: 2, round: 1, matchIndex: 2 }));
    expect(holdsLease(n1.state)).toBe(true);
    n1.core.staleness(sentAt + 500);
    expect(holdsLease(n1.state)).toBe(false);
  });

  test('a heartbeat response in which the follower promises to withhold its vote for 0 ms (promiseMs) grants no lease', () => {
    expect(holdsLease(leaderWithHoldOff(0).state)).toBe(false);
    expect(holdsLease(leaderWithHoldOff(1).state)).toBe(true);
  });

  test('a heartbeat response that promises never to vote (infinite promiseMs) is dropped as malformed', () => {
    const n1 = leaderWithHoldOff(Number.POSITIVE_INFINITY);
    expect(n1.state.drops).toEqual({ malformed: 1 });
    expect(holdsLease(n1.state)).toBe(false);
  });

  test('without a bound on clock drift, a lease read falls back to a heartbeat round', () => {
    const cluster = leased({ clockDriftMaxRatio: null });
    const readId = cluster.read('n1', { lease: true });
    expect(cluster.grantedAt('n1', readId)).toBe(null);
    cluster.settle();
    expect(cluster.grantedAt('n1', readId)).toBe(2);
  });

  test('clockDriftMaxRatio is refused without CheckQuorum, which leases rely on, or when it is out of range', () => {
    const options = { ...defaultRaftOptions, clockDriftMaxRatio: 0.1, checkQuorum: false };
    expect(validateRaftOptions(options).join()).toMatch(/clockDriftMaxRatio/);
    for (const clockDriftMaxRatio of [1, -0.1, Number.NaN]) {
      expect(validateRaftOptions({ ...defaultRaftOptions, clockDriftMaxRatio }).join()).toMatch(
        /clockDriftMaxRatio/,
      );
    }
  });

  test('a lease read on the leader sends no messages', () => {
    const cluster = leased();
    const readId = cluster.read('n1', { lease: true });
    expect(cluster.grantedAt('n1', readId)).toBe(2);
    expect(cluster.network).toEqual([]);
  });

  test('a lease read on a follower takes one request and one response', () => {
    const cluster = clusterWithLeader({ clockDriftMaxRatio: 0.1 }, ['n1', 'n2', 'n3', 'n4', 'n5']);
    const readId = cluster.read('n2', { lease: true });
    expect(cluster.inFlight('ReadIndexRequest')).toMatchObject([{ lease: true }]);
    cluster.settle(({ message }) => message.kind.startsWith('ReadIndex'));
    expect(cluster.grantedAt('n2', readId)).toBe(2);
  });

  test("a follower's ReadIndex request for several reads uses the lease only if every one of them is a lease read", () => {
    const cluster = clusterWithLeader({ clockDriftMaxRatio: 0.1 }, ['n1', 'n2', 'n3', 'n4', 'n5']);
    const n2 = cluster.core('n2');
    for (const lease of [true, false, true]) n2.requestRead(cluster.now, lease);
    cluster.drain(cluster.replica('n2'));
    expect(cluster.inFlight('ReadIndexRequest')).toMatchObject([{ lease: false }]);
    cluster.settle(({ message }) => message.kind.startsWith('ReadIndex'));
    expect(cluster.replica('n2').reads).toEqual([]);
    n2.requestRead(cluster.now, true);
    cluster.run(200);
    expect(cluster.replica('n2').reads).toHaveLength(4);
  });

  test("no lease read is granted before an entry from the leader's term is committed", () => {
    const cluster = new Cluster(['n1', 'n2', 'n3'], { options: { clockDriftMaxRatio: 0.1 } });
    cluster.elect('n1', ({ message }) => !message.kind.startsWith('Append'));
    cluster.settle(({ message }) => !message.kind.startsWith('Append'));
    expect(isLeased(cluster)).toBe(true);
    const readId = cluster.read('n1', { lease: true });
    expect(cluster.grantedAt('n1', readId)).toBe(null);
  });

  test.each([
    ['a clock that steps back', (cluster: Cluster) => cluster.core('n1').tick(cluster.now - 10)],
    ['a long process pause', (cluster: Cluster) => cluster.core('n1').tick(cluster.now + 800)],
    [
      'a wall clock that diverges from the monotonic clock',
      (cluster: Cluster) => cluster.core('n1').clocksDiverged(cluster.now, 700),
    ],
  ])('%s ends the lease until a later heartbeat round is acknowledged', (_which, trigger) => {
    const cluster = leased({ clockGapMs: 250 });
    expect(isLeased(cluster)).toBe(true);
    trigger(cluster);
    cluster.drain(cluster.replica('n1'));
    expect(holdsLease(cluster.core('n1').state)).toBe(false);
    cluster.now = cluster.core('n1').state.now + cluster.core('n1').state.clockOffsetMs;
    cluster.run(300);
    expect(isLeased(cluster)).toBe(true);
  });

  test('a clock jump on a follower restarts the period in which it refuses to vote, instead of ending it', () => {
    const n1 = new Single({ options: { clockGapMs: 250 } });
    n1.at(600);
    n1.receive('n2', { kind: 'Heartbeat', term: 1, round: 1, leaderCommit: 0, freshness: null }).takeSent();
    // By the follower's clock, the hold-off would have ended long ago.
    n1.at(5000);
    const request = requestVote({ term: 2, lastLog: [1, 1] });
    n1.now = 5499;
    n1.receive('n3', request).persistAll();
    expect(n1.takeSent()).toEqual([]);
    n1.now = 5500;
    n1.receive('n3', request).persistAll();
    expect(n1.takeSent()).toEqual([{ kind: 'VoteResponse', term: 2, granted: true }]);
  });

  test('sending TimeoutNow ends the lease for the rest of the term', () => {
    const cluster = leased();
    cluster.transfer('n1', 'n2');
    expect(cluster.inFlight('TimeoutNow')).toHaveLength(1);
    expect(isLeased(cluster)).toBe(false);
    cluster.network = [];
    cluster.run(1200, ({ from, to }: Envelope) => from.id !== 'n2' && to.id !== 'n2');
    expect(cluster.core('n1').state.leadershipTransfer).toBe(null);
    expect(isLeased(cluster)).toBe(false);
  });

  test('the lease stays valid while the target of a leadership transfer is still catching up', () => {
    const cluster = leased();
    cluster.propose('n1', 'x');
    cluster.settle(({ from, to }) => from.id !== 'n2' && to.id !== 'n2');
    cluster.transfer('n1', 'n2');
    expect(cluster.inFlight('TimeoutNow')).toEqual([]);
    expect(isLeased(cluster)).toBe(true);
  });

  test('after a leadership transfer, the new leader acquires a lease in its own term', () => {
    const cluster = leased();
    cluster.transfer('n1', 'n2');
    cluster.settle();
    cluster.run(200);
    const readId = cluster.read('n2', { lease: true });
    expect(cluster.grantedAt('n2', readId)).toBe(3);
  });

  test('in a joint configuration, the lease needs a majority of both voter sets', () => {
    const cluster = leased();
    const { configurations } = cluster.core('n1').state;
    const latest = configurations.at(-1);
    if (latest === undefined) throw new Error('no configuration');
    const stranger = { id: 'n4', incarnation: 'n4-incarnation', address: 'n4:1' };
    const own = latest.configuration.voters.filter(({ id }) => id === 'n1');
    configurations.push({
      index: latest.index,
      configuration: {
        ...latest.configuration,
        voters: [...own, stranger],
        outgoing: latest.configuration.voters,
      },
    });
    expect(holdsLease(cluster.core('n1').state)).toBe(false);
    configurations.pop();
    expect(holdsLease(cluster.core('n1').state)).toBe(true);
  });

  test("an isolated leader's lease expires before the leader steps down", () => {
    const cluster = leased();
    cluster.run(440, dropAll);
    expect(isLeased(cluster)).toBe(true);
    cluster.run(10, dropAll);
    expect(isLeased(cluster)).toBe(false);
    expect(cluster.core('n1').state.role).toBe('leader');
  });
});

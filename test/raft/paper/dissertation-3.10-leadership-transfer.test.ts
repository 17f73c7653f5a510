import { describe, expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import { ChangingCluster } from '../changing-cluster.ts';
import { clusterWithLeader, without } from '../cluster-with-leader.ts';
import { memberOf } from '../sample-log.ts';
import { Single } from '../single.ts';

describe('leadership transfer (dissertation 3.10)', () => {
  test('1. the prior leader stops accepting new client requests', () => {
    const cluster = clusterWithLeader();
    cluster.transfer('n1', 'n2');
    expect(cluster.propose('n1', 'x')).toEqual({ accepted: false, reason: 'transferring-leadership' });
    expect(cluster.core('n1').state.log.lastIndex).toBe(2);
  });

  test("2. the leader brings the target's log up to date before it sends TimeoutNow", () => {
    const cluster = clusterWithLeader();
    cluster.run(200, without('n2'));
    cluster.propose('n1', 'x', 'y');
    cluster.settle(without('n2'));
    cluster.transfer('n1', 'n2');
    expect(cluster.inFlight('TimeoutNow')).toEqual([]);
    cluster.run(200);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n2']);
    expect(cluster.replica('n2').applied).toHaveLength(5);
  });

  test("the leader sends TimeoutNow only once the target's log is durable", () => {
    const cluster = clusterWithLeader();
    cluster.replica('n2').disk.persistsAtOnce = false;
    cluster.propose('n1', 'x');
    cluster.settle();
    cluster.transfer('n1', 'n2');
    cluster.settle();
    expect(cluster.core('n2').state.log.lastIndex).toBe(3);
    expect(cluster.core('n1').state.leadershipTransfer?.sent).toBe(false);
    cluster.replica('n2').disk.persistsAtOnce = true;
    cluster.persist('n2');
    cluster.settle();
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n2']);
  });

  test('3. the target starts an election immediately, without pre-votes', () => {
    const cluster = clusterWithLeader();
    const { now } = cluster;
    cluster.transfer('n1', 'n2');
    cluster.settle();
    expect(cluster.now).toBe(now);
    expect(cluster.leaders.map(({ id, core }) => `${id} in ${core?.state.hardState.term}`)).toEqual([
      'n2 in 3',
    ]);
    expect(cluster.replica('n1').events.at(-1)).toMatchObject({ kind: 'leader-changed' });
  });

  test('a follower in contact with a leader grants a vote only if the request has the leadershipTransfer flag', () => {
    const n1 = new Single({ options: { clockGapMs: 1_000_000 } });
    n1.now = 700;
    n1.receive('n2', { kind: 'Heartbeat', term: 1, round: 1, leaderCommit: 0, freshness: null }).takeSent();
    const request = { kind: 'RequestVote', term: 2, lastLogIndex: 1, lastLogTerm: 1 } as const;
    n1.receive('n3', { ...request, leadershipTransfer: false }).persistAll();
    expect(n1.takeSent()).toEqual([]);
    n1.receive('n3', { ...request, leadershipTransfer: true }).persistAll();
    expect(n1.takeSent()).toEqual([{ kind: 'VoteResponse', term: 2, granted: true }]);
  });

  test('the leadershipTransfer flag bypasses neither the log check (5.4.1) nor the one vote per term (5.2)', () => {
    const n1 = new Single({ hardState: { term: 1, votedFor: null } });
    n1.now = 700;
    const request = { kind: 'RequestVote', term: 2, leadershipTransfer: true } as const;
    n1.receive('n2', { ...request, lastLogIndex: 0, lastLogTerm: 0 }).persistAll();
    n1.receive('n3', { ...request, lastLogIndex: 1, lastLogTerm: 1 }).persistAll();
    n1.receive('n2', { ...request, lastLogIndex: 1, lastLogTerm: 1 }).persistAll();
    expect(n1.takeSent().map((message) => 'granted' in message && message.granted)).toEqual([
      false,
      true,
      false,
    ]);
  });

  test("if the target's campaign fails, its next campaign has no leadershipTransfer flag", () => {
    const cluster = clusterWithLeader({ preVote: false });
    cluster.transfer('n1', 'n2');
    cluster.settle(({ message }) => message.kind === 'TimeoutNow');
    cluster.network = [];
    cluster.fireTimer('n2');
    expect(cluster.inFlight('RequestVote').map(({ leadershipTransfer }) => leadershipTransfer)).toEqual([
      false,
      false,
    ]);
  });

  test('if the target is down, the leader aborts the transfer after about an election timeout', () => {
    const cluster = clusterWithLeader();
    cluster.crash('n2');
    cluster.transfer('n1', 'n2');
    cluster.run(cluster.options.electionTimeoutMaxMs - 1);
    expect(cluster.propose('n1', 'x').accepted).toBe(false);
    cluster.run(1);
    expect(cluster.propose('n1', 'x').accepted).toBe(true);
    expect(cluster.replica('n1').events).toContainEqual(
      expect.objectContaining({ kind: 'leadership-transfer-ended', outcome: 'timed-out' }),
    );
  });

  test('a TimeoutNow that arrives after the transfer was aborted causes at most one more election', () => {
    const cluster = clusterWithLeader();
    cluster.transfer('n1', 'n2');
    const [late] = cluster.network.splice(0);
    cluster.run(2000, without('n2'));
    cluster.run(300);
    cluster.propose('n1', 'x');
    cluster.settle();
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);
    if (late === undefined) throw new Error('nothing was sent');
    cluster.deliver(late);
    cluster.settle();
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n2']);
    expect(cluster.replica('n2').applied.map(({ index }) => index)).toEqual([1, 2, 3, 4]);
  });

  test('a lost TimeoutNow is resent with the next heartbeat', () => {
    const cluster = clusterWithLeader();
    cluster.transfer('n1', 'n2');
    cluster.network = [];
    cluster.run(100);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n2']);
  });

  test('a duplicate TimeoutNow is dropped as stale, because the first one made the target enter a new term', () => {
    const cluster = clusterWithLeader();
    cluster.transfer('n1', 'n2');
    const [timeoutNow] = cluster.network;
    cluster.settle();
    if (timeoutNow === undefined) throw new Error('nothing was sent');
    cluster.deliver(timeoutNow);
    expect(cluster.core('n2').state.drops['stale-term']).toBe(1);
    expect(cluster.leaders.map(({ id, core }) => `${id} in ${core?.state.hardState.term}`)).toEqual([
      'n2 in 3',
    ]);
  });

  test('a target with a stalled disk ignores TimeoutNow', () => {
    const cluster = clusterWithLeader();
    cluster.stall('n2', 'storage');
    cluster.transfer('n1', 'n2');
    cluster.settle();
    expect(cluster.core('n2').state.drops['not-fit-to-lead']).toBe(1);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);
  });

  test('without a named target, the leader picks the recently reachable voter with the longest log', () => {
    const cluster = clusterWithLeader({}, ['n1', 'n2', 'n3', 'n4', 'n5']);
    cluster.propose('n1', 'x');
    cluster.settle(without('n2', 'n3', 'n4'));
    expect(cluster.transfer('n1')).toMatchObject({ accepted: true, to: 'n5' });
    cluster.network = [];
    // n5 still has the longest log, but is now unreachable.
    const appends = ({ message }: Envelope): boolean => message.kind.startsWith('Append');
    const isReachable = without('n5');
    cluster.run(1000, (envelope) => isReachable(envelope) && !appends(envelope));
    expect(cluster.transfer('n1')).toMatchObject({ accepted: true, to: 'n2' });
  });

  test('a new leader without any heartbeat response yet transfers to a peer that voted for it', () => {
    const cluster = clusterWithLeader();
    cluster.crash('n3');
    cluster.transfer('n1', 'n2');
    const isVote = ({ message }: Envelope): boolean => /TimeoutNow|Vote/.test(message.kind);
    cluster.settle(isVote);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n2']);
    expect(cluster.transfer('n2')).toMatchObject({ accepted: true, to: 'n1' });
  });

  test('a newly added voter can be the target, because it has the configuration that lists it', () => {
    const cluster = new ChangingCluster('abc', 'd').ledBy('a', 300);
    expect(cluster.change('a', { add: [memberOf('d')] })).toMatchObject({ accepted: true });
    cluster.run(3000);
    expect(cluster.membersAt('a')).toBe('abcd||');
    cluster.transfer('a', 'd');
    cluster.settle();
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['d']);
  });

  test('a concurrent membership change appends no entry during the transfer, so the target still wins its election', () => {
    for (let delivered = 0; delivered < 25; delivered += 1) {
      const cluster = new ChangingCluster('abc', 'd').ledBy('a', 300);
      cluster.change('a', { add: [memberOf('d')] });
      for (const _ of Array(delivered)) {
        const [next] = cluster.network;
        if (next !== undefined) cluster.deliver(next);
      }
      cluster.transfer('a', 'b');
      // The other followers would receive any entry appended now, but the target would not.
      cluster.settle(without('b'));
      cluster.run(200);
      const leaders = cluster.leaders.map(({ id, core }) => `${id} in ${core?.state.hardState.term}`);
      expect(leaders, `after ${delivered} messages`).toEqual(['b in 3']);
    }
  });

  test('a membership change is refused during a transfer, and accepted once the transfer times out', () => {
    const cluster = new ChangingCluster('abc').ledBy('a', 300);
    cluster.crash('b');
    cluster.transfer('a', 'b');
    const remove = () => cluster.change('a', { remove: ['c'] });
    expect(remove()).toMatchObject({
      accepted: false,
      reason: 'change-in-progress',
      why: expect.stringContaining('a leadership transfer is in progress'),
    });
    expect(cluster.core('a').state.log.lastIndex).toBe(2);
    cluster.run(cluster.options.electionTimeoutMaxMs);
    expect(cluster.core('a').state.leadershipTransfer).toBeNull();
    expect(remove().accepted).toBe(true);
  });

  test('repeated transfers always leave exactly one leader and lose no entry', () => {
    const cluster = clusterWithLeader({}, ['n1', 'n2', 'n3', 'n4', 'n5']);
    for (let time = 0; time < 30; time += 1) {
      const [leader] = cluster.leaders;
      if (leader === undefined) throw new Error('the cluster has no leader');
      cluster.propose(leader.id, `${time}`);
      cluster.transfer(leader.id, `n${((time * 3) % 5) + 1}`);
      cluster.run(120);
      expect(cluster.leaders).toHaveLength(1);
    }
    cluster.run(300);
    const applied = cluster.replicas.map(
      (one) => one.applied.filter(({ kind }) => kind === 'command').length,
    );
    expect(applied).toEqual([30, 30, 30, 30, 30]);
  });
});

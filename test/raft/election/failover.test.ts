import { describe, expect, test } from 'vitest';
import { idleStateOf } from '../../../src/raft/quiescence.ts';
import { holdsLease } from '../../../src/raft/reads/lease.ts';
import { Cluster } from '../cluster.ts';
import { clusterWithLeader, without } from '../cluster-with-leader.ts';

const LEASES = { clockDriftMaxRatio: 0.1 };

/** Tells these replicas that `lost` is gone. */
function report(cluster: Cluster, lost: string, ...ids: string[]): void {
  for (const id of ids) {
    cluster.core(id).peerLost(cluster.now, lost);
    cluster.drain(cluster.replica(id));
  }
}

const leaders = ({ replicas }: Cluster): string[] =>
  replicas.filter(({ core }) => core?.state.role === 'leader').map(({ id }) => id);

function withoutLeader(...settings: Parameters<typeof clusterWithLeader>): Cluster {
  const cluster = clusterWithLeader(...settings);
  cluster.crash('n1');
  return cluster;
}

describe('followers whose leader is reported gone', () => {
  test.each([3, 5, 7])('elect a successor in one term and without waiting, in a cluster of %i', (size) => {
    const ids = Array.from({ length: size }, (_, at) => `n${at + 1}`);
    const cluster = withoutLeader({}, ids);
    report(cluster, 'n1', ...ids.slice(1));
    cluster.settle();
    expect(leaders(cluster)).toHaveLength(1);
    const events = cluster.replicas.slice(1).flatMap((one) => one.events);
    const requests = events.filter(
      (event) => event.kind === 'role-changed' && event.role === 'pre-candidate',
    );
    expect(requests).toHaveLength(1);
    cluster.run(2000);
    expect(cluster.core('n2').state.hardState.term).toBe(3);
  });

  test.each([
    ['n2', 'n3'],
    ['n3', 'n2'],
  ])(
    'elect %s, which has the longer log, although %s refused it before getting the report',
    (ahead, behind) => {
      const cluster = clusterWithLeader();
      cluster.propose('n1', 'x');
      cluster.settle(without(behind));
      cluster.crash('n1');
      report(cluster, 'n1', ahead);
      cluster.run(30);
      expect(cluster.core(ahead).state.votes).toContainEqual(expect.objectContaining({ granted: false }));
      report(cluster, 'n1', behind);
      cluster.run(30);
      expect(leaders(cluster)).toEqual([ahead]);
    },
  );

  test('elect a successor when the hold-off ends, if a needed voter gets no report', () => {
    const cluster = withoutLeader({ electionTimeoutMaxMs: 100_000 });
    report(cluster, 'n1', 'n2');
    cluster.run(399);
    expect(leaders(cluster)).toEqual([]);
    cluster.run(126);
    expect(leaders(cluster)).toEqual(['n2']);
  });

  test('keep their election timers, and stop repeating a pre-vote that keeps failing', () => {
    const cluster = withoutLeader({ electionTimeoutMaxMs: 100_000 });
    const { timers } = cluster.core('n2').state;
    const { election } = timers;
    report(cluster, 'n1', 'n2');
    cluster.run(525, without('n3'));
    expect(cluster.core('n2').state.role).toBe('pre-candidate');
    expect([timers.election, timers.failover]).toEqual([election, null]);
  });

  test('wake if they are quiescent', () => {
    const cluster = clusterWithLeader();
    const idle = idleStateOf(cluster.core('n1').state) ?? { term: 0, index: 0 };
    for (const id of ['n2', 'n3']) expect(cluster.core(id).quiesceUnder(cluster.now, 'n1', idle)).toBe(true);
    cluster.crash('n1');
    report(cluster, 'n1', 'n2', 'n3');
    cluster.settle();
    expect(leaders(cluster)).toHaveLength(1);
  });

  test.each(['n2', 'n3'])('give way to %s if it has the higher priority', (preferred) => {
    const optionsOf = (id: string) => (id === preferred ? {} : { electionPriority: 90 });
    const cluster = new Cluster(['n1', 'n2', 'n3'], { optionsOf });
    cluster.elect('n1');
    cluster.crash('n1');
    cluster.run(0);
    report(cluster, 'n1', 'n2', 'n3');
    cluster.run(25);
    expect(leaders(cluster)).toEqual([preferred]);
  });

  test.each([{ fastFailover: false }, { preVote: false }, LEASES])('ignore the report with %o', (options) => {
    const cluster = withoutLeader(options);
    report(cluster, 'n1', 'n2', 'n3');
    cluster.run(399);
    for (const id of ['n2', 'n3'])
      expect(cluster.core(id).state).toMatchObject({ role: 'follower', leader: { id: 'n1' } });
  });
});

describe('a false report', () => {
  test('about another follower changes nothing', () => {
    const cluster = clusterWithLeader();
    report(cluster, 'n3', 'n1', 'n2');
    expect(cluster.network).toEqual([]);
    expect(cluster.core('n2').state.leader?.id).toBe('n1');
  });

  test.each(['n2', 'n3'])('to %s alone does not depose the leader, and ends with a heartbeat', (id) => {
    const cluster = clusterWithLeader();
    report(cluster, 'n1', id);
    cluster.run(100);
    expect(cluster.core(id).state).toMatchObject({
      role: 'follower',
      leader: { id: 'n1' },
      hardState: { term: 2 },
      timers: { failover: null },
    });
  });

  test('to followers without leases breaks no lease, because they gave their leader none', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3'], { optionsOf: (id) => (id === 'n1' ? LEASES : {}) }).ledBy(
      'n1',
      300,
    );
    report(cluster, 'n1', 'n2', 'n3');
    cluster.settle(without('n1'));
    expect(leaders(cluster)).toHaveLength(2);
    cluster.read('n1', { lease: true });
    cluster.run(1000, without('n1'));
    expect(cluster.replica('n1').reads).toEqual([]);
  });

  test.each(['n2', 'n3'])(
    'does not break the promise that %s made before it restarted without leases',
    (id) => {
      const withLeases = new Set(['n1', id]);
      const cluster = new Cluster(['n1', 'n2', 'n3'], {
        optionsOf: (one) => (withLeases.has(one) ? LEASES : {}),
      }).ledBy('n1', 300);
      cluster.crash(id);
      withLeases.delete(id);
      cluster.start(id);
      cluster.run(100, ({ to }) => to.id !== 'n1');
      expect(cluster.core(id).state.leader?.id).toBe('n1');
      report(cluster, 'n1', 'n2', 'n3');
      cluster.run(200, without('n1'));
      expect(holdsLease(cluster.core('n1').state)).toBe(true);
      expect(leaders(cluster)).toEqual(['n1']);
    },
  );
});

describe('a leader whose peer is reported gone', () => {
  test('chooses another successor, until that peer answers again', () => {
    for (const [lost, other] of [
      ['n2', 'n3'],
      ['n3', 'n2'],
    ]) {
      const cluster = clusterWithLeader();
      report(cluster, lost, 'n1');
      expect(cluster.transfer('n1')).toMatchObject({ accepted: true, to: other });
    }
    const cluster = clusterWithLeader();
    report(cluster, 'n2', 'n1');
    report(cluster, 'n3', 'n1');
    expect(cluster.transfer('n1')).toMatchObject({ accepted: false, reason: 'nobody-fit' });
    cluster.run(200);
    expect(cluster.transfer('n1')).toMatchObject({ accepted: true });
  });

  test('ends a transfer to that peer only, and never uses its lease again', () => {
    const cluster = clusterWithLeader(LEASES);
    cluster.transfer('n1', 'n2');
    const { state } = cluster.core('n1');
    report(cluster, 'n3', 'n1');
    expect(state.leadershipTransfer?.to.id).toBe('n2');
    report(cluster, 'n2', 'n1');
    expect(state.leadershipTransfer).toBe(null);
    expect(holdsLease(state)).toBe(false);
    // The report was false, so both targets campaign.
    cluster.transfer('n1', 'n3');
    cluster.run(3000);
    expect(leaders(cluster)).toHaveLength(1);
  });
});

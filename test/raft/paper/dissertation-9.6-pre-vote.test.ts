import { describe, expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import { Cluster } from '../cluster.ts';
import { clusterWithLeader, without } from '../cluster-with-leader.ts';
import { logOf, votersOf } from '../sample-log.ts';

const ids = ['n1', 'n2', 'n3'];

const terms = (cluster: Cluster): number[] =>
  cluster.replicas.map(({ core }) => core?.state.hardState.term ?? -1);

describe('preventing disruptions when a server rejoins the cluster (dissertation 9.6)', () => {
  test('without pre-vote, a partitioned server rejoins with a higher term and deposes a healthy leader', () => {
    const cluster = clusterWithLeader({ preVote: false, checkQuorum: false }, ids);
    cluster.run(5000, without('n3'));
    expect(cluster.core('n3').state.hardState.term).toBeGreaterThan(3);
    cluster.run(2000);
    expect(Math.max(...terms(cluster))).toBeGreaterThan(3);
    expect(cluster.core('n1').state.hardState.term).toBeGreaterThan(2);
  });

  test('with pre-vote, a partitioned server keeps its term and rejoins without disruption', () => {
    const cluster = clusterWithLeader({ checkQuorum: false }, ids);
    cluster.run(60_000, without('n3'));
    expect(terms(cluster)).toEqual([2, 2, 2]);
    cluster.run(2000);
    expect(terms(cluster)).toEqual([2, 2, 2]);
    expect(cluster.core('n3').state.leader?.id).toBe('n1');
  });

  test('a campaign starts only after a majority grants pre-votes', () => {
    const cluster = clusterWithLeader({}, ids);
    cluster.crash('n1');
    cluster.now += 1000;
    cluster.fireTimer('n3');
    expect(cluster.core('n3').state.role).toBe('pre-candidate');
    expect(terms(cluster).slice(1)).toEqual([2, 2]);
    cluster.settle();
    expect(cluster.core('n3').state.role).toBe('leader');
    expect(terms(cluster).slice(1)).toEqual([3, 3]);
  });

  test('a server whose log is behind gets no pre-votes and changes no terms', () => {
    const cluster = clusterWithLeader({}, ids);
    cluster.run(500, without('n3'));
    cluster.propose('n1', 'x');
    cluster.run(500, without('n3'));
    cluster.crash('n1');
    cluster.now += 1000;
    for (let time = 0; time < 5; time += 1) {
      cluster.fireTimer('n3');
      cluster.settle();
    }
    expect(cluster.core('n3').state.role).toBe('pre-candidate');
    expect(terms(cluster).slice(1)).toEqual([2, 2]);
    cluster.run(3000);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n2']);
  });

  test('a follower in contact with its leader grants no pre-vote', () => {
    const cluster = clusterWithLeader({}, ids);
    // n3 can send messages but receives none.
    cluster.run(20_000, ({ to }) => to.id !== 'n3');
    expect(terms(cluster)).toEqual([2, 2, 2]);
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);
  });

  test('granting a pre-vote does not reset the election timer', () => {
    const cluster = clusterWithLeader({}, ids);
    cluster.crash('n1');
    cluster.now += 500;
    const before = cluster.core('n2').deadline;
    for (let time = 0; time < 3; time += 1) {
      cluster.deliver({
        ...envelopeFrom(cluster, 'n3', 'n2'),
        message: { kind: 'RequestPreVote', term: 3, lastLogIndex: 2, lastLogTerm: 2 },
      });
    }
    expect(cluster.inFlight('PreVoteResponse').map(({ granted }) => granted)).toEqual([true, true, true]);
    expect(cluster.core('n2').deadline).toBe(before);
  });

  test('the server with the most up-to-date log is elected even if its only live peer has a higher term', () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const cluster = new Cluster(ids, {
        seed,
        start: (id) => ({
          entries: logOf(votersOf(...ids), id === 'n3' ? [1] : [1, 1, 2]),
          hardState: { term: id === 'n3' ? 9 : 2, votedFor: null },
        }),
      });
      // n1 is down, so n2, which has the better log, needs the vote of n3.
      cluster.crash('n1');
      cluster.run(10_000);
      expect(
        cluster.leaders.map(({ id }) => id),
        `seed ${seed}`,
      ).toEqual(['n2']);
    }
  });

  test('the target of a leadership transfer skips the pre-vote', () => {
    const cluster = clusterWithLeader({}, ids);
    const sent: string[] = [];
    cluster.onSend = (_sender, { message }) => sent.push(message.kind);
    cluster.transfer('n1', 'n2');
    cluster.settle();
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n2']);
    expect(sent.filter((kind) => kind.includes('PreVote'))).toEqual([]);
  });
});

function envelopeFrom(cluster: Cluster, from: string, to: string): Omit<Envelope, 'message'> {
  const { clusterId, group, self } = cluster.core(from).state;
  return { clusterId, group, from: self, to: cluster.core(to).state.self };
}

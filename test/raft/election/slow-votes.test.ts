import { describe, expect, test } from 'vitest';
import { noVoteWait } from '../../../src/raft/election/slow-votes.ts';
import { Cluster } from '../cluster.ts';

const ids = ['n1', 'n2', 'n3'];
const fiveIds = [...ids, 'n4', 'n5'];
const seeds = Array.from({ length: 10 }, (_, seed) => seed + 1);
const STEP_MS = 20;

/** Runs until a replica leads, and returns how long that took. `writeMs` gives the time of a write on each slow disk. */
function timeToElect(cluster, writeMs = {}, passes = () => true) {
  const beganAt = cluster.now;
  const busySince = new Map();
  for (const id of Object.keys(writeMs)) cluster.replica(id).disk.persistsAtOnce = false;
  while (cluster.leaders.length === 0 && cluster.now - beganAt < 60_000) {
    cluster.run(STEP_MS, passes);
    for (const [id, ms] of Object.entries(writeMs)) {
      const { pending } = cluster.replica(id).disk;
      if (pending.length > 0 && !busySince.has(id)) busySince.set(id, [cluster.now, pending.length]);
      const [since, count] = busySince.get(id) ?? [];
      if (cluster.now - since >= ms && busySince.delete(id)) cluster.persist(id, count);
    }
  }
  return cluster.now - beganAt;
}

function withoutLeader(seed, options = {}, voters = ids) {
  const cluster = new Cluster(voters, { seed, options }).ledBy('n1', 300);
  cluster.crash('n1');
  return cluster;
}

describe('an election on slow disks', () => {
  test.each([
    ['all disks', { n2: 1600, n3: 1600 }, 10_000],
    ['one of the two disks', { n3: 1600 }, 15_000],
  ])('succeeds when %s take longer than the election timeout', (_, writeMs, withinMs) => {
    for (const seed of seeds)
      expect(timeToElect(withoutLeader(seed), writeMs), `seed ${seed}`).toBeLessThan(withinMs);
  });

  test('is not abandoned by a voter that is storing its vote', () => {
    const cluster = withoutLeader(1);
    cluster.replica('n3').disk.persistsAtOnce = false;
    cluster.now += 1000;
    cluster.fireTimer('n2');
    cluster.settle();
    for (let timeout = 0; timeout < 5; timeout += 1) cluster.fireTimer('n3');
    expect(cluster.core('n3').state).toMatchObject({ role: 'follower', hardState: { term: 3 } });
  });

  test('gets a bounded allowance after a disk has hung once', () => {
    const cluster = withoutLeader(1);
    cluster.replica('n2').disk.persistsAtOnce = false;
    cluster.now += 1000;
    cluster.fireTimer('n2');
    cluster.settle();
    cluster.crash('n3');
    cluster.run(600_000);
    cluster.persist('n2');
    cluster.run(4000);
    expect(cluster.core('n2').state.role).toBe('candidate');
    cluster.run(1100);
    expect(cluster.core('n2').state.role).toBe('pre-candidate');
  });

  test('doubles its timeout from the third term on, up to eight times, until a leader is known', () => {
    const cluster = withoutLeader(1);
    const losesVotes = ({ message }) => message.kind !== 'RequestVote';
    cluster.now += 1000;
    const extraMs = [];
    for (let term = 3; term < 10; term += 1) {
      while (cluster.core('n2').state.hardState.term < term) {
        cluster.fireTimer('n2');
        cluster.settle(losesVotes);
      }
      extraMs.push(cluster.core('n2').state.voteWait.extraMs);
    }
    expect(extraMs).toEqual([0, 0, 1, 3, 7, 7, 7].map((timeouts) => timeouts * 750));
    // The candidate repeats its requests meanwhile, so the extra time does not delay the end of the loss.
    expect(timeToElect(cluster)).toBeLessThanOrEqual(1000 + STEP_MS);
    expect(cluster.core('n2').state.voteWait).toEqual(noVoteWait);
  });
});

describe('the ordinary timeout applies', () => {
  test.each([true, false])('after a long partition of all replicas, with preVote: %s', (preVote) => {
    const timesMs = seeds.map((seed) => {
      const cluster = new Cluster(ids, { seed, options: { preVote } }).ledBy('n1', 300);
      cluster.run(60_000, () => false);
      return timeToElect(cluster);
    });
    expect(Math.max(...timesMs)).toBeLessThanOrEqual(1000 + STEP_MS);
  });

  test('to replicas that refuse a stale candidate in term after term', () => {
    const cluster = new Cluster(ids, { options: { preVote: false } }).ledBy('n1', 300);
    cluster.crash('n3');
    cluster.transfer('n1', 'n2');
    cluster.run(300);
    cluster.crash('n2');
    cluster.start('n2');
    cluster.start('n3');
    cluster.now += 1000;
    for (let term = 0; term < 6; term += 1) {
      cluster.fireTimer('n3');
      cluster.settle();
    }
    expect(cluster.core('n1').state.voteWait.terms).toBe(5);
    expect(timeToElect(cluster)).toBeLessThanOrEqual(2000);
  });

  test('to a replica that has missed many terms', () => {
    const cluster = new Cluster(ids).ledBy('n1', 300);
    cluster.crash('n3');
    for (const id of ['n2', 'n1', 'n2', 'n1', 'n2', 'n1']) {
      cluster.transfer(cluster.leaders[0].id, id);
      cluster.run(300);
    }
    cluster.crash('n1');
    cluster.start('n3');
    expect(cluster.core('n2').state.hardState.term - cluster.core('n3').state.hardState.term).toBe(6);
    expect(timeToElect(cluster)).toBeLessThanOrEqual(2000);
  });

  test("to the others while a candidate's disk hangs", () => {
    for (const seed of seeds) {
      const cluster = new Cluster(fiveIds, { seed }).ledBy('n1', 300);
      cluster.crash('n1');
      cluster.replica('n2').disk.persistsAtOnce = false;
      cluster.now += 500;
      cluster.fireTimer('n2');
      cluster.settle();
      expect(cluster.core('n2').state.role).toBe('candidate');
      expect(timeToElect(cluster), `seed ${seed}`).toBeLessThanOrEqual(2000);
    }
  });
});

describe('without PreVote', () => {
  const options = { preVote: false };
  const medianOf = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];

  test('two of three elect a leader within the ordinary timeout after their partition has healed', () => {
    const timesMs = seeds.map((seed) => {
      const cluster = withoutLeader(seed, options);
      cluster.run(20_000 + 300 * seed, () => false);
      return timeToElect(cluster);
    });
    expect(medianOf(timesMs)).toBeLessThan(400);
    expect(Math.max(...timesMs)).toBeLessThanOrEqual(1000 + STEP_MS);
  });

  test('so do four of five after a partition into pairs, whose members have voted for each other', () => {
    const pairOf = ({ id }) => id < 'n4';
    const timesMs = seeds.map((seed) => {
      const cluster = withoutLeader(seed, options, fiveIds);
      cluster.run(20_000 + 300 * seed, ({ from, to }) => pairOf(from) === pairOf(to));
      return timeToElect(cluster);
    });
    expect(medianOf(timesMs)).toBeLessThan(400);
    expect(Math.max(...timesMs)).toBeLessThanOrEqual(1000 + STEP_MS);
  });

  test('two voters with fast disks wait for the vote of a third with a slow one', () => {
    for (const seed of seeds) {
      const cluster = withoutLeader(seed, options, fiveIds);
      expect(timeToElect(cluster, { n4: 1000, n5: 1000 }), `seed ${seed}`).toBeLessThan(15_000);
    }
  });

  /** Lets `n2` campaign alone until it has the longest extra time, and then get the vote of `n3` without learning of it. */
  function withUnheardVote() {
    const cluster = withoutLeader(1, options);
    cluster.now += 1000;
    while (cluster.core('n2').state.hardState.term < 10) {
      cluster.fireTimer('n2');
      cluster.settle(({ to }) => to.id !== 'n2');
    }
    expect(cluster.core('n2').state.voteWait.extraMs).toBe(7 * 750);
    expect(cluster.core('n3').state.hardState).toMatchObject({ term: 10, votedFor: { id: 'n2' } });
    return cluster;
  }

  test('a voter that has had no votes itself keeps the ordinary timeout, however many terms have failed', () => {
    const cluster = withUnheardVote();
    cluster.crash('n2');
    cluster.run(1000);
    expect(cluster.core('n3').state.role).toBe('candidate');
  });

  test("a candidate's repeated requests do not restart its voter's timer", () => {
    const cluster = withUnheardVote();
    const { election } = cluster.core('n3').state.timers;
    cluster.fireTimer('n2');
    cluster.settle(({ to }) => to.id !== 'n2');
    expect(cluster.core('n3').state).toMatchObject({ role: 'follower', timers: { election } });
  });

  test('disks that have hung once do not delay the next term', () => {
    for (const seed of seeds) {
      const cluster = withoutLeader(seed, options);
      for (const id of ['n2', 'n3']) cluster.replica(id).disk.persistsAtOnce = false;
      cluster.run(10_000);
      expect(timeToElect(cluster, { n2: 0, n3: 0 }), `seed ${seed}`).toBeLessThan(2000);
    }
  });

  test.each([
    ['all disks', { n2: 1000, n3: 1000 }],
    ['one of the two disks', { n3: 1600 }],
  ])('an election succeeds when %s take longer than the election timeout', (_, writeMs) => {
    for (const seed of seeds)
      expect(timeToElect(withoutLeader(seed, options), writeMs), `seed ${seed}`).toBeLessThan(30_000);
  });
});

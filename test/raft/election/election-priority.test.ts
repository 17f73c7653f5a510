import { describe, expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import { Cluster } from '../cluster.ts';

const ids = ['n1', 'n2', 'n3'];
const seeds = Array.from({ length: 20 }, (_, seed) => seed + 1);

function withPriorities(priorities: Record<string, number>, seed = 1): Cluster {
  return new Cluster(ids, { seed, optionsOf: (id) => ({ electionPriority: priorities[id] ?? 100 }) });
}

const leaderOf = (cluster: Cluster): string | undefined => cluster.leaders[0]?.id;

describe('election priority', () => {
  test('the replica with the highest priority is elected first, regardless of the random timeouts', () => {
    for (const seed of seeds) {
      const cluster = withPriorities({ n2: 0, n3: 0 }, seed);
      cluster.run(2000);
      expect(leaderOf(cluster), `seed ${seed}`).toBe('n1');
    }
  });

  test('when the highest-priority replica crashes, the low priority of the others delays the next election by only a bounded time', () => {
    for (const seed of seeds) {
      const cluster = withPriorities({ n2: 0, n3: 0 }, seed);
      cluster.run(2000);
      cluster.crash('n1');
      const crashedAt = cluster.now;
      while (leaderOf(cluster) === undefined && cluster.now - crashedAt < 10_000) cluster.run(10);
      // The limit allows for one election timeout, the delay for low priority, and one split vote.
      expect(cluster.now - crashedAt, `seed ${seed}`).toBeLessThan(5000);
    }
  });

  test("a low-priority replica's extra delay before campaigning halves with each election timeout, and resets on contact with a leader", () => {
    const cluster = withPriorities({ n3: 0 });
    cluster.elect('n1');
    cluster.run(300);
    const headStart = (): number => cluster.core('n3').state.headStartMs;
    expect(headStart()).toBe(1000);
    cluster.pause('n1');
    cluster.pause('n2');
    const seen = [headStart()];
    for (let time = 0; time < 11; time += 1) {
      cluster.fireTimer('n3');
      seen.push(headStart());
    }
    expect(seen).toEqual([1000, 500, 250, 125, 62, 31, 15, 7, 3, 1, 0, 0]);
    cluster.network = [];
    cluster.resume('n1');
    cluster.resume('n2');
    cluster.run(3000);
    expect(headStart()).toBe(1000);
  });

  test('among members of one low priority, a leader that loses its quorum has no advantage in the next election', () => {
    const reelections = seeds.filter((seed) => {
      const cluster = withPriorities({ n1: 0, n2: 0, n3: 0 }, seed);
      for (let time = 0; time < 4; time += 1) cluster.fireTimer('n1');
      cluster.network = [];
      cluster.ledBy('n1', 3000);
      while (leaderOf(cluster) === 'n1') cluster.run(10, ({ to }) => to.id !== 'n1');
      cluster.run(5000);
      return leaderOf(cluster) === 'n1';
    });
    expect(reelections.length).toBeLessThan(seeds.length * 0.7);
  });

  test.each([
    ['arrive late', true],
    ['are lost', false],
  ])('a leader whose responses %s lets the others campaign first: %s', (_, isLate) => {
    const reelections = seeds.filter((seed) => {
      const cluster = new Cluster(ids, { seed }).ledBy('n1', 300);
      const queue: Envelope[] = [];
      while (leaderOf(cluster) === 'n1') {
        cluster.run(200, (envelope) => envelope.to.id !== 'n1' || queue.push(envelope) === 0);
        if (isLate) for (const envelope of queue.splice(0, 2)) cluster.deliver(envelope);
      }
      cluster.run(5000);
      return leaderOf(cluster) === 'n1';
    });
    expect(reelections.length === 0).toBe(isLate);
  });

  test('a leader that steps down is not re-elected before the other voters can campaign', () => {
    for (const seed of seeds) {
      const cluster = new Cluster(ids, { seed }).ledBy('n1', 300);
      cluster.stepDown('n1');
      cluster.run(3000);
      expect(leaderOf(cluster), `seed ${seed}`).toMatch(/^n[23]$/);
    }
  });

  test('a leader that steps down is re-elected if no other voter can win', () => {
    const cluster = new Cluster(ids).ledBy('n1', 300);
    cluster.propose('n1', 'x');
    cluster.settle(({ from, to }) => from.id !== 'n2' && to.id !== 'n2');
    cluster.crash('n3');
    cluster.stepDown('n1');
    cluster.run(10_000);
    expect(leaderOf(cluster)).toBe('n1');
  });
});

import { describe, expect, it } from 'vitest';
import { runs } from '../runs.ts';
import { runWithRandomFaults } from './random-faults.ts';

describe('Raft groups on several multi-group hosts under random faults', () => {
  it.each(Array.from({ length: runs(3) }, (_, at) => at + 1))(
    'stay consistent, and pause their heartbeats (become quiescent) once idle again (seed %i)',
    async (seed) => {
      const groups = await runWithRandomFaults(seed, 6);
      const { world, ids, ledgers } = groups;
      // Let all pending requests finish.
      await world.advance(5000);
      for (const [group, ledger] of ledgers) {
        const nodes = groups.nodesOf(group);
        const node = nodes[seed % nodes.length];
        const beganAt = world.nowMs;
        const total = await world.settle(node?.propose(1000, { forward: true }) ?? Promise.reject());
        expect(world.nowMs - beganAt).toBeLessThan(1000);
        expect(total).toBeGreaterThanOrEqual(ledger.acknowledged + 1000);
        expect(total).toBeLessThanOrEqual(ledger.possible + 1000);
        expect(await world.settle(Promise.all(nodes.map((one) => one.read('total'))))).toEqual(
          nodes.map(() => total),
        );
        expect(ledger.violations).toEqual([]);
      }
      await world.advance(10_000);
      const termsOf = (): number[][] =>
        [...ledgers.keys()].map((group) => groups.nodesOf(group).map((node) => node.status().term));
      const [terms, { sent }] = [termsOf(), world.network.stats()];
      await world.advance(10_000);
      expect(termsOf()).toEqual(terms);
      // Each host sends every other host 10 heartbeats per second, or 20 if a group has the shorter interval.
      const perSecond = (world.network.stats().sent - sent) / 10;
      expect(perSecond).toBeLessThanOrEqual(ids.length * (ids.length - 1) * 20);
    },
  );
});

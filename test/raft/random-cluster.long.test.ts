import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { canonical } from '../../lab/explore/canonical.ts';
import { describeEnvelope, describeState } from '../../src/raft/describe.ts';
import { runs } from '../runs.ts';
import { Chaos, drive } from './models/chaos.ts';
import { profiles } from './models/chaos-profiles.ts';

/**
 * The seed of the schedules. It is fixed by default, because a random seed would sometimes miss the expected
 * event counts.
 */
const SEED = Number(process.env.KONTIKI_SEED ?? 1);

const zeroCounts = {
  elections: 0,
  committed: 0,
  truncated: 0,
  compacted: 0,
  installed: 0,
  granted: 0,
  byLease: 0,
  repaired: 0,
  abandoned: 0,
  intact: 0,
  droppedForSpace: 0,
  hung: 0,
  full: 0,
};

/** A chaos profile, its number of runs, and the minimum average count of each event per run. */
interface Expected extends Partial<typeof zeroCounts> {
  readonly name: keyof typeof profiles;
  readonly runs: number;
}

describe('a cluster of Raft cores under random faults', () => {
  test.each([
    // A run in which nothing happens proves nothing, so each row gives minimum event counts, averaged per
    // run.
    {
      name: 'calm',
      runs: 20,
      elections: 1,
      committed: 50,
      compacted: 10,
      installed: 0.5,
      granted: 300,
      hung: 0.05,
    },
    {
      name: 'rough',
      runs: 35,
      elections: 2,
      committed: 10,
      truncated: 0.3,
      compacted: 5,
      installed: 0.5,
    },
    {
      name: 'turbulent',
      runs: 75,
      elections: 5,
      committed: 30,
      truncated: 0.7,
      compacted: 4,
      installed: 0.4,
    },
    {
      name: 'damaged',
      runs: 80,
      elections: 2,
      committed: 10,
      repaired: 0.4,
      abandoned: 0.1,
      intact: 1.5,
    },
    { name: 'crowded', runs: 40, elections: 2, committed: 10, intact: 1, droppedForSpace: 0.02, full: 0.02 },
    { name: 'leases', runs: 40, elections: 3, committed: 10, granted: 100, byLease: 30 },
  ] as readonly Expected[])(
    "keeps Raft's safety properties, and recovers once the faults end: $name",
    (expected) => {
      const seen = { runs: 0, ...zeroCounts };
      fc.assert(
        fc.property(fc.nat(), fc.constantFrom(1, 2, 3, 3, 3, 4, 5, 5), (seed, replicas) => {
          const chaos = drive(seed, replicas, 12_000, profiles[expected.name]);
          chaos.heal();
          expect(
            chaos.cluster.replicas.map(({ core }) => core?.state.reads),
            'all reads are granted',
          ).toEqual(chaos.cluster.replicas.map(() => []));
          const terms = chaos.cluster.replicas.map(({ applied }) => applied.map(({ term }) => term).join());
          expect(new Set(terms).size, 'all replicas apply the same entries').toBe(1);
          chaos.oracle.checkLogMatching();
          seen.runs += 1;
          seen.elections += chaos.oracle.leaders.size;
          seen.committed += chaos.oracle.committed.length;
          seen.granted += chaos.reads.granted;
          seen.byLease += chaos.reads.grantedByLease;
          for (const { events, core } of chaos.cluster.replicas) {
            seen.droppedForSpace += core?.state.drops['disk-nearly-full'] ?? 0;
            const transferCount = (reason: RegExp): number =>
              events.filter(
                (event) => event.kind === 'leadership-transfer-begun' && reason.test(event.reason),
              ).length;
            seen.hung += transferCount(/storage is stalled/);
            seen.full += transferCount(/nearly full/);
            const count = (wanted: string): number => events.filter(({ kind }) => kind === wanted).length;
            seen.truncated += count('log-truncated');
            seen.compacted += count('log-compacted');
            seen.installed += count('snapshot-installed');
            seen.repaired += count('log-repaired');
            seen.abandoned += count('repair-abandoned');
            seen.intact += count('log-whole');
          }
        }),
        // Regression seeds that the oracle once judged wrongly. In one, a replica acknowledged an entry after a
        // hole and then lost it to a snapshot; it still counts, because its hard state records the loss. In the
        // other, a sole voter compacted an entry that it had just committed.
        {
          seed: SEED,
          numRuns: runs(expected.runs),
          examples: [
            [20244, 5],
            [119, 1],
          ],
        },
      );
      for (const counter of Object.keys(zeroCounts) as (keyof typeof zeroCounts)[]) {
        expect(seen[counter] / seen.runs, counter).toBeGreaterThanOrEqual(expected[counter] ?? 0);
      }
    },
  );

  test('stays safe however many disks lose acknowledged entries', () => {
    let stuck = 0;
    fc.assert(
      fc.property(fc.nat(), fc.constantFrom(2, 3, 3, 4, 5), (seed, replicas) => {
        const { cluster } = drive(seed, replicas, 8_000, profiles.ruined);
        // When too much is lost, the cluster stays without a leader instead of inventing data.
        if (cluster.leaders.length === 0) stuck += 1;
      }),
      { seed: SEED, numRuns: runs(40) },
    );
    expect(stuck).toBeGreaterThan(5);
  });

  test('reaches exactly the same state for the same seed', () => {
    const finalState = (seed: number): string =>
      drive(seed, 3, 6000, profiles.rough)
        .cluster.replicas.map(({ core }) => (core === null ? 'down' : canonical(core.state)))
        .join('\n');
    expect(finalState(7)).toBe(finalState(7));
    expect(finalState(7)).not.toBe(finalState(8));
  });

  test('has a one-line description for every state and message', () => {
    const chaos = new Chaos(3, 3, profiles.rough);
    const described = new Set<string>();
    chaos.cluster.onSend = (_sender, envelope) => described.add(describeEnvelope(envelope));
    for (let step = 0; step < 6000; step += 1) chaos.step();
    for (const { core } of chaos.cluster.replicas)
      if (core !== null) described.add(describeState(core.state));
    for (const line of described) expect(line).toMatch(/^\S[^\n]+$/);
    expect(described.size).toBeGreaterThan(50);
  });
});

import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { runs } from '../runs.ts';
import { LockstepChaos, nothingSeen, type Profile, type Weights } from './models/lockstep-chaos.ts';

const rough: Weights = {
  deliver: 450,
  drop: 25,
  duplicate: 25,
  finish: 200,
  persist: 400,
  tick: 160,
  propose: 40,
  change: 0,
  abort: 0,
  compact: 3,
  crash: 3,
  restart: 12,
  failWrite: 1,
  wipe: 0,
  partition: 6,
  read: 25,
  transfer: 6,
};

const profiles = {
  'fixed membership': { options: {}, initialVoters: [2, 6], weights: rough },
  'frequent leader changes': {
    options: { preVote: false, checkQuorum: false },
    initialVoters: [3, 6],
    weights: { ...rough, duplicate: 120, crash: 5, restart: 20, partition: 16 },
  },
  'membership changes': {
    options: {},
    initialVoters: [1, 5],
    weights: { ...rough, change: 35, abort: 5 },
  },
  'all faults, without pre-vote or CheckQuorum': {
    options: { checkQuorum: false, preVote: false },
    initialVoters: [2, 6],
    weights: {
      ...rough,
      change: 60,
      abort: 30,
      compact: 15,
      duplicate: 80,
      crash: 8,
      restart: 30,
      failWrite: 6,
      wipe: 2,
      partition: 16,
    },
  },
  'wiped disks': {
    options: { checkQuorum: false },
    initialVoters: [3, 6],
    weights: { ...rough, change: 15, abort: 2, wipe: 3, partition: 6 },
  },
} satisfies Record<string, Profile>;

describe("the Raft core, checked step by step against a reference model of the dissertation's rules", () => {
  const sum = { ...nothingSeen };

  test.each<[keyof typeof profiles, number, number[]]>([
    ['fixed membership', 3, []],
    ['frequent leader changes', 6, []],
    ['membership changes', 6, []],
    ['wiped disks', 6, [24]],
    ['all faults, without pre-vote or CheckQuorum', 12, []],
  ])('breaks no rule in random runs with %s', async (name, count, regressionSeeds) => {
    await fc.assert(
      fc.property(fc.nat(), (seed) => {
        const { seen } = new LockstepChaos(seed, profiles[name]).run(6000);
        for (const counter of Object.keys(seen) as (keyof typeof seen)[]) sum[counter] += seen[counter];
      }),
      // Shrinking is off, because a smaller seed does not give a shorter schedule. The seed is fixed, because
      // the next test sets minimums that a few unlucky draws would miss.
      { seed: 1, numRuns: runs(count), examples: regressionSeeds.map((seed) => [seed]), endOnFailure: true },
    );
  });

  test('has seen enough elections, membership changes, snapshots and other events in the random runs for them to be meaningful', () => {
    const least = {
      changes: 10,
      joint: 20,
      installed: 2,
      wiped: 10,
      leaders: 40,
      truncated: 1,
      aborted: 1,
      transfers: 30,
      answers: 30,
    };
    for (const counter of Object.keys(least) as (keyof typeof least)[]) {
      expect(sum[counter], counter).toBeGreaterThanOrEqual(least[counter]);
    }
  });
});

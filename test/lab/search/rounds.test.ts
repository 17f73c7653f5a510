import { expect, it } from 'vitest';
import { Rounds } from '../../../lab/user-tests/programs/planning/rounds.ts';

const timer = {
  site: 'timer',
  shape: 'timer',
  role: 'timer',
  victim: 'worker',
  ordinal: 0,
  atMs: 500,
  outcome: { kind: 'ok', atMs: 500 },
};
const window = { epochMs: 0, fromMs: 0, toMs: 1000 };

function roundsOf(seed: number): Rounds {
  const rounds = new Rounds(seed);
  rounds.learn({ window, calls: [timer], outlastMs: 10_000, victims: ['worker'] } as never, [
    'pause',
    'clock',
  ]);
  return rounds;
}

/** Returns the coverage of a round in which only the faults that `begins` accepts begin, given those with the same trigger. */
function coverageOf(rounds: Rounds, begins: (together: string) => boolean): number | null {
  for (const plan of rounds.plans({})) {
    const faults = [...Map.groupBy(plan.faults, ({ trigger }) => trigger).values()]
      .filter((together) => begins(together.map(({ name }) => name).join(' and ')))
      .flatMap((together) => together.map((planned) => ({ planned, call: null })));
    rounds.cover({ plan, faults, calls: [] } as never);
  }
  return rounds.coverage;
}

it.each(['pause', 'clock', 'pause and clock'])(
  'a round of a worker is not covered without a %s',
  (missing) => {
    for (let seed = 1; seed <= 10; seed += 1) {
      expect(coverageOf(roundsOf(seed), () => true)).toBe(1);
      expect(coverageOf(roundsOf(seed), (together) => together !== missing)).toBeLessThan(1);
    }
  },
);

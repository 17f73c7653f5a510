import { expect, it } from 'vitest';
import { parseScenario, runScenario } from '../../../../lab/index.ts';
import { stillHeld } from '../../../support/garbage.ts';

it("SQLite's driver keeps no finished service scenario in memory", async () => {
  const scenario = parseScenario(
    '{workload: {clients: 1, operations-per-second: 2, service: {}}, duration: 2s}',
  );
  const observers = new Map<string, WeakRef<object>>();
  const run = (seed: number) => {
    const observe = (): void => {};
    observers.set(`seed ${seed}`, new WeakRef(observe));
    return runScenario(scenario, { seed, observe });
  };
  for (const seed of [1, 2, 3]) expect((await run(seed)).violation).toBeNull();
  // V8's optimized code may still refer to one run.
  expect((await stillHeld(observers, 1)).length).toBeLessThanOrEqual(1);
});

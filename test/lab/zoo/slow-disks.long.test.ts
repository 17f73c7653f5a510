import { expect, it } from 'vitest';
import { parseScenario, runScenario } from '../../../lab/index.ts';
import { toYaml } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { RunSchedule } from '../../../lab/kontiki-tests/fuzz/run-schedule.ts';
import { slowDisksFeature } from '../../../lab/scenarios/features/slow-disks/feature.ts';
import { mutatedBuild } from './mutated-build.ts';

it.each(['slow-votes-time-out', 'failed-terms-keep-their-timeout'])(
  'generated scenarios with slow disks detect %s, and pass without it',
  async (mutant) => {
    const mutated = await mutatedBuild(mutant);
    const schedule = new RunSchedule(1, slowDisksFeature);
    for (let run = 0; run < 40; run += 1) {
      const { document, seed } = schedule.next().candidate;
      const options = { seed, tellsSteps: false };
      const { verdict, violation } = await mutated.runScenario(parseScenario(toYaml(document)), options);
      if (verdict !== 'violated') continue;
      expect(violation.checker).toMatch(/new-leader-within|unavailable-at-most/);
      expect((await runScenario(parseScenario(toYaml(document)), options)).verdict).toBe('passed');
      return;
    }
    expect.fail('no run detected the mutant');
  },
);

import { expect, it } from 'vitest';
import { parseScenario, runScenario } from '../../../lab/index.ts';
import { toYaml } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { RunSchedule } from '../../../lab/kontiki-tests/fuzz/run-schedule.ts';
import { focusable } from '../../../lab/kontiki-tests/fuzz/situations.ts';
import { guidePathMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/guide-path.ts';
import { mutatedBuild } from './mutated-build.ts';

const cases = [
  ['port-garbles-a-large-message', 'service-writes', /^(watches|definition)$/],
  ['dates-wait-for-delays', 'writes', /^timers-on-time$/],
  // Only about one run in thirty detects this one, so the case names a schedule that has such a run early.
  ['dates-wait-for-delays', 'service-writes', /^timers-on-time$/, 4],
  ['idle-leader-oversleeps', 'definition', /^timers-on-time$/],
  ['groups-ignore-their-shared-heap', 'tenants', /^heap-shared$/],
  ['deletions-free-no-shared-memory', 'tenants', /^heap-shared$/],
  ['follower-migrates-without-a-slot', 'tenants', /^migration-slots$/],
  ['stalled-migration-keeps-its-slot', 'tenants', /^migration-slots$/],
] as const;

it('every mutant has a case', () => {
  expect(new Set(cases.map(([name]) => name))).toEqual(new Set(guidePathMutants.map(({ name }) => name)));
});

it.each(cases)(
  '%s fails a generated scenario of %s, which passes without it',
  async (mutant, focus, checker, scheduleSeed = 1) => {
    const mutated = await mutatedBuild(mutant);
    const schedule = new RunSchedule(
      scheduleSeed,
      focusable.find(({ name }) => name === focus),
    );
    for (let run = 0; run < 20; run += 1) {
      const { document, seed } = schedule.next().candidate;
      const scenario = parseScenario(toYaml(document));
      const options = { seed, tellsSteps: false, onMissedFault() {} };
      const { verdict, violation } = await mutated.runScenario(scenario, options);
      if (verdict !== 'violated' || !checker.test(violation.checker)) continue;
      expect((await runScenario(scenario, options)).violation).toBeNull();
      return;
    }
    expect.fail('no run detected the mutant');
  },
);

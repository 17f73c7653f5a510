import { expect, it } from 'vitest';
import * as lab from '../../../lab/index.ts';
import { toYaml } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { RunSchedule } from '../../../lab/kontiki-tests/fuzz/run-schedule.ts';
import { focusable } from '../../../lab/kontiki-tests/fuzz/situations.ts';
import { mutatedBuild } from './mutated-build.ts';

it.each([
  ['activation-drops-time', 'definition', 'time-is-recorded'],
  ['old-follower-refuses-a-query', 'new-clients', 'new-query-is-answered'],
  ['call-waits-for-later-schemas', 'slow-schemas', 'definition'],
])('%s fails a generated scenario of %s, which passes without it', async (mutant, focus, checker) => {
  const mutated = await mutatedBuild(mutant);
  const schedule = new RunSchedule(
    1,
    focusable.find(({ name }) => name === focus),
  );
  for (let run = 0; run < 60; run += 1) {
    const { document, seed } = schedule.next().candidate;
    const scenario = lab.parseScenario(toYaml(document));
    const options = { seed, tellsSteps: false, onMissedFault() {} };
    if ((await mutated.runScenario(scenario, options)).violation?.checker !== checker) continue;
    expect((await lab.runScenario(scenario, options)).violation).toBeNull();
    return;
  }
  expect.fail('no run detected the mutant');
});

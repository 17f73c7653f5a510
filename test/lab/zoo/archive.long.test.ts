import { expect, it } from 'vitest';
import { parseScenario, runScenario } from '../../../lab/index.ts';
import { toYaml } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { RunSchedule } from '../../../lab/kontiki-tests/fuzz/run-schedule.ts';
import { archiveMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/archive.ts';
import { archiveFeature } from '../../../lab/scenarios/features/archive/feature.ts';
import { mutatedBuild } from './mutated-build.ts';

const cases = [
  ['moment-is-not-synced', 'moments-kept'],
  ['archive-file-has-no-durable-name', 'moments-kept'],
  ['moment-is-dated-before-its-barriers', 'moments-exact'],
  ['hold-is-not-passed-on', 'gaps-explained'],
  ['hold-never-expires', 'holds-released'],
  ['archive-deletes-within-its-period', 'moments-kept'],
  ['past-rows-outlive-a-clear', 'past-rows-exact'],
  ['undo-replaces-a-later-write', 'undo-exact'],
] as const;

/** Many mutants fail the same run, which need pass only once without them. */
const cleanRuns = new Map<number, ReturnType<typeof runScenario>>();

it('every mutant has a case', () => {
  expect(cases.map(([name]) => name)).toEqual(archiveMutants.map(({ name }) => name));
});

it.each(cases)('%s fails %s in a generated scenario, which passes without it', async (mutant, checker) => {
  const mutated = await mutatedBuild(mutant);
  const schedule = new RunSchedule(1, archiveFeature);
  for (let run = 0; run < 12; run += 1) {
    const { document, seed } = schedule.next().candidate;
    // The run of a service takes several times as long.
    if ('service' in document.workload) continue;
    const scenario = parseScenario(toYaml(document));
    const options = { seed, tellsSteps: false, onMissedFault() {} };
    const { violation } = await mutated.runScenario(scenario, options);
    if (violation?.checker !== checker) continue;
    const clean = await cleanRuns.getOrInsertComputed(run, () => runScenario(scenario, options));
    expect(clean.violation).toBeNull();
    return;
  }
  expect.fail('no run detected the mutant');
});

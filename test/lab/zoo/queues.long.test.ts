import { expect, it } from 'vitest';
import { parseScenario, runScenario } from '../../../lab/index.ts';
import { toYaml } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { RunSchedule } from '../../../lab/kontiki-tests/fuzz/run-schedule.ts';
import { queueMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/queues.ts';
import { queuesFeature } from '../../../lab/scenarios/features/queues/feature.ts';
import { mutatedBuild } from './mutated-build.ts';

const cases = [
  ['aborted-return-is-a-success', 'tasks-kept', /is lost, because no attempt has done its work/],
  ['fence-admits-any-claim', 'fence-holds', /^the claim .* passed the fence, but met the running task/],
  ['fence-ignores-the-lease', 'fence-holds', /^the lease .* passed the fence/],
  ['renewal-keeps-half-the-lease', 'signals-precede', /was released/],
  ['lost-lease-spares-its-tasks', 'signals-precede', /^the claim .* was released/],
  ['ended-lease-keeps-its-tasks', 'backlog-drains', /^the running task .* is left/],
  ['shortage-stops-workers', 'backlog-drains', /is left/],
  ['leader-without-the-queue-ends-its-leases', 'backlog-drains', /^the running task .* is left/],
  ['claim-takes-the-token-of-its-lease', 'tokens-rise', /but an earlier one had/],
] as const;

it('every mutant has a case', () => {
  expect(cases.map(([name]) => name)).toEqual(queueMutants.map(({ name }) => name));
});

it.each(cases)(
  '%s fails %s in a generated scenario, which passes without it',
  async (mutant, checker, message) => {
    const mutated = await mutatedBuild(mutant);
    const schedule = new RunSchedule(1, queuesFeature);
    for (let run = 0; run < 30; run += 1) {
      const { document, seed } = schedule.next().candidate;
      const scenario = parseScenario(toYaml(document));
      const options = { seed, tellsSteps: false, onMissedFault() {} };
      const { violation } = await mutated.runScenario(scenario, options);
      if (violation?.checker !== checker || !message.test(violation.message)) continue;
      const clean = await runScenario(scenario, options);
      expect(clean.violation).toBeNull();
      expect(clean.checkers.map(({ name }) => name)).toContain(checker);
      return;
    }
    expect.fail('no run detected the mutant');
  },
);

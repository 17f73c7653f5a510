import { expect, it } from 'vitest';
import { parseScenario, runScenario } from '../../../lab/index.ts';
import { toYaml } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { RunSchedule } from '../../../lab/kontiki-tests/fuzz/run-schedule.ts';
import { callerMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/callers.ts';
import { callersFeature } from '../../../lab/scenarios/features/callers/feature.ts';
import { mutatedBuild } from './mutated-build.ts';

const cases = [
  ['refused-lease-command-applies', 'grants-enforced', /^the state (has|lacks) /],
  ['batch-checks-its-first-put', 'grants-enforced', /"puts".* was answered, although/],
  ['backup-reader-uses-sessions', 'grants-enforced', /"version".* was answered, although .*admin:read/],
  ['key-event-shows-its-transaction', 'callers-separate', /for a watch of /],
  ['users-share-idempotency-keys', 'callers-separate', /for claim\(/],
  ['retry-through-another-caller-runs-again', 'grants-enforced', /of the user \w+ twice$/],
  ['record-answers-another-command', 'callers-separate', /with the hash of a claim$/],
  ['callers-share-a-watch', 'callers-separate', /for who\(/],
  ['grant-covers-an-open-range', 'grants-enforced', /null.*, although/],
  ['anyone-proclaims', 'grants-enforced', /"proclaim".* was answered/],
  ['group-grant-covers-its-queue', 'grants-enforced', /"tasks\/".* was answered/],
  ['callers-share-the-leases-of-a-definition', 'callers-separate', /of the lease|"touch"|"tasks\//],
  ['monitor-takes-backups', 'grants-enforced', /^the admin call .* was answered/],
] as const;

/** Many mutants fail the same run, which need pass only once without them. */
const cleanRuns = new Map<number, ReturnType<typeof runScenario>>();

it('every mutant has a case', () => {
  expect(cases.map(([name]) => name)).toEqual(callerMutants.map(({ name }) => name));
});

it.each(cases)(
  '%s fails %s in a generated scenario, which passes without it',
  async (mutant, checker, message) => {
    const mutated = await mutatedBuild(mutant);
    const schedule = new RunSchedule(1, callersFeature);
    for (let run = 0; run < 10; run += 1) {
      const { document, seed } = schedule.next().candidate;
      const scenario = parseScenario(toYaml(document));
      const options = { seed, tellsSteps: false, onMissedFault() {} };
      const { violation } = await mutated.runScenario(scenario, options);
      if (violation?.checker !== checker || !message.test(violation.message)) continue;
      const clean = await cleanRuns.getOrInsertComputed(run, () => runScenario(scenario, options));
      expect(clean.violation).toBeNull();
      expect(clean.checkers.map(({ name }) => name)).toEqual(
        expect.arrayContaining(['grants-enforced', 'callers-separate']),
      );
      return;
    }
    expect.fail('no run detected the mutant');
  },
);

import { expect, it } from 'vitest';
import { parseScenario, runScenario } from '../../../lab/index.ts';
import { toYaml } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { RunSchedule } from '../../../lab/kontiki-tests/fuzz/run-schedule.ts';
import { queueMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/queues.ts';
import { queuesFeature } from '../../../lab/scenarios/features/queues/feature.ts';
import { mutatedBuild } from './mutated-build.ts';

/** The number is that of a run which detects the mutant. It only saves time: after a change of the workload, the search goes on from there. */
const cases = [
  ['aborted-return-is-a-success', 1, 'tasks-kept', /is lost, because no attempt has done its work/],
  ['fence-admits-any-claim', 1, 'fence-holds', /^the claim .* passed the fence, but met the running task/],
  ['fence-ignores-the-lease', 1, 'fence-holds', /^the lease .* passed the fence/],
  ['renewal-keeps-half-the-lease', 1, 'signals-precede', /was released/],
  ['lost-lease-spares-its-tasks', 9, 'signals-precede', /^the claim .* was released/],
  ['ended-lease-keeps-its-tasks', 1, 'backlog-drains', /^the running task .* is left/],
  ['shortage-stops-workers', 0, 'backlog-drains', /is left/],
  ['leader-without-the-queue-ends-its-leases', 31, 'backlog-drains', /^the running task .* is left/],
  ['claim-takes-the-token-of-its-lease', 1, 'tokens-rise', /but an earlier one had/],
  ['add-during-an-attempt-is-dropped', 1, 'adds-run', /but the rules give|in place of/],
  ['task-adds-itself-for-ever', 1, 'adds-run', /but the rules give|in place of/],
  ['stopped-claim-frees-its-id', 8, 'claims-last', /was claimed while its stopped claim lasts/],
  ['stopped-task-keeps-its-signal', 9, 'claims-last', /was stopped .* but its signal has not aborted/],
  ['cut-off-worker-gets-no-refund', 8, 'attempts-counted', /but the rules give/],
  ['lost-lease-is-never-reported', 2, 'attempts-counted', /has not reported on/],
  ['outage-fails-the-task', 11, 'attempts-counted', /ended as 'unanswered', but was reported as a failure/],
  ['closing-gives-no-grace', 1, 'grace-given', /before the end of the grace/],
  ['closing-worker-claims', 1, 'grace-given', /tasks after it had closed/],
  ['postponed-task-counts-as-a-retry', 1, 'dates-obeyed', /ms before its date/],
  ['stopped-claim-frees-its-place', 1, 'limits-hold', /with a limit of/],
  ['pause-of-a-group-is-ignored', 9, 'limits-hold', /during a pause/],
  ['dead-task-lets-its-group-pass', 1, 'order-kept', /was claimed before the dead task/],
  ['retry-leaves-the-order', 1, 'order-kept', /was claimed before the waiting task/],
  ['failed-task-ended-is-dropped', 6, 'ends-reported', /^the call of `taskEnded` .* is left/],
  ['task-ended-runs-twice', 1, 'ends-reported', /has no such end left/],
  ['stop-ends-a-later-attempt', 1, 'stops-obeyed', /which is over, has answered/],
  ['operator-ends-later-leases', 1, 'stops-obeyed', /has ended the leases .* in place of/],
  ['failed-task-keeps-its-start', 1, 'tasks-shown', /with the start/],
  ['revoked-lease-lasts', 1, 'fence-holds', /has outlasted its revocation/],
] as const;

/** These mutants show only in a scenario with that setting. */
const SETTINGS: Record<string, string> = {
  'shortage-stops-workers': 'shortage',
  'leader-without-the-queue-ends-its-leases': 'deploys',
};

const schedule = new RunSchedule(1, queuesFeature);
const candidates = Array.from({ length: 80 }, () => schedule.next().candidate);
/** Many mutants fail the same scenario, which need pass only once without them. */
const cleanRuns = new Map<unknown, ReturnType<typeof runScenario>>();

it('every mutant has a case', () => {
  expect(cases.map(([name]) => name)).toEqual(queueMutants.map(({ name }) => name));
});

it.each(cases)(
  '%s fails a generated scenario, which passes without it',
  async (mutant, firstRun, checker, message) => {
    const mutated = await mutatedBuild(mutant);
    const setting = SETTINGS[mutant];
    const suitable = candidates
      .slice(firstRun)
      .filter(({ document }) => setting === undefined || setting in Object(document.workload.queues));
    for (const { document, seed } of suitable.slice(0, 30)) {
      const scenario = parseScenario(toYaml(document));
      const options = { seed, tellsSteps: false, onMissedFault() {} };
      const { violation } = await mutated.runScenario(scenario, options);
      if (violation?.checker !== checker || !message.test(violation.message)) continue;
      const clean = await cleanRuns.getOrInsertComputed(document, () => runScenario(scenario, options));
      expect(clean.violation).toBeNull();
      expect(clean.checkers.map(({ name }) => name)).toContain(checker);
      return;
    }
    expect.fail('no run detected the mutant');
  },
);

import { expect, it } from 'vitest';
import { parseScenario } from '../../../../../lab/scenarios/parser/parse.ts';
import { findVacuousRun } from '../../../../../lab/worlds/checkers/liveness/vacuous-run.ts';
import { History } from '../../../../../lab/worlds/workload/history.ts';
import { RunChecker } from '../../../../../lab/worlds/world/processes/recording/run-checker.ts';
import { RunLog } from '../../../../../lab/worlds/world/processes/recording/run-log.ts';

const newChecker = () =>
  new RunChecker({
    log: new RunLog(),
    scenario: parseScenario({ text: 'duration: 10s', file: 'test.yaml' }),
    history: new History(),
    checkers: [],
    perReplica: [],
    wasPaused: () => false,
  });

it('the failure to inject a fault in time is blamed on an overloaded computer only if a process went unscheduled for over a fifth of the time allowed for the injection', () => {
  const missed = { message: 'the fault on line 1 was never injected', atMs: 12_000, withinMs: 10_000 };
  const found = findVacuousRun({ operations: [], fromMs: 0, toMs: 20_000, missed: [missed] });
  if (found === null) throw new Error('expected a violation for the missed fault');
  const idle = newChecker();
  idle.recordDelay('n2', { fromMs: 0, toMs: 3_900 });
  expect(idle.discountIfDelayed(found)).toBe(found);
  const busy = newChecker();
  busy.recordDelay('n2', { fromMs: 0, toMs: 4_100 });
  expect(busy.discountIfDelayed(found)).toMatchObject({
    withheld: true,
    message: expect.stringMatching(
      /was never injected; the host did not schedule the process of n2 for 2100 ms of that time$/,
    ),
  });
});

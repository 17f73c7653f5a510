import { expect, it } from 'vitest';
import { findNothingShown } from '../../../../lab/checkers/nothing-shown.ts';
import { parseScenario } from '../../../../lab/scenario/parse.ts';
import { History } from '../../../../lab/workload/history.ts';
import { RunJudge } from '../../../../lab/world/processes/run-judge.ts';
import { RunLog } from '../../../../lab/world/processes/run-log.ts';

const judge = () =>
  new RunJudge({
    log: new RunLog(),
    scenario: parseScenario({ text: 'duration: 10s', file: 'test.yaml' }),
    history: new History(),
    checkers: [],
    ofReplicas: [],
    stoodStill: () => false,
  });

it('a missed fault is blamed on the host only if the host delayed a process for over a fifth of the time limit', () => {
  const missed = { sentence: 'the fault on line 1 was never injected', atMs: 12_000, withinMs: 10_000 };
  const found = findNothingShown({ operations: [], fromMs: 0, toMs: 20_000, missed: [missed] });
  if (found === null) throw new Error('expected a violation for the missed fault');
  const idle = judge();
  idle.withhold('n2', { fromMs: 0, toMs: 3_900 });
  expect(idle.excuse(found)).toBe(found);
  const busy = judge();
  busy.withhold('n2', { fromMs: 0, toMs: 4_100 });
  expect(busy.excuse(found)).toMatchObject({
    withheld: true,
    sentence: expect.stringMatching(
      /was never injected; the host did not schedule the process of n2 for 2100 ms of that time$/,
    ),
  });
});

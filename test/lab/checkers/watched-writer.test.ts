import { expect, it } from 'vitest';
import { WatchedWriter } from '../../../lab/scenarios/features/service/parts/shared-commits/direct-steps.ts';

/** Returns the problems of a direct step that is sent at this time, after a step whose reply took 40 ms to leave. */
function problemsOfStepAt(sentAtMs: number): string[] {
  const problems: string[] = [];
  let now = 0;
  const writer = new WatchedWriter({} as never, undefined, {
    worker: { clock: { now: () => now } },
    report: (problem: string) => problems.push(problem),
  } as never);
  const step = { ticket: 1, turn: [0, 0], position: 0, statement: null, writes: null };
  const requests = [
    [1, 'step', [step]],
    [2, 'serveDirect', [{ ticket: 1 }]],
  ] as never;
  writer.toChild(requests);
  writer.read(requests);
  writer.toParent(['result', 1, null]);
  now = 40;
  writer.left();
  writer.direct([step as never], ['refused'] as never, sentAtMs);
  return problems;
}

it('the time that a writer spends on a step does not count toward the permit that follows it', () => {
  expect(problemsOfStepAt(85)).toEqual([]);
  expect(problemsOfStepAt(95)).toEqual(['a direct step ran long after the replica had accepted one']);
});

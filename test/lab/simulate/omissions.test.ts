import { expect, it } from 'vitest';
import { parseScenario, simulate } from '../../../lab/index.ts';
import { counter } from './machines.ts';

const withStep = (step: string) => ({ scenario: parseScenario(`duration: 9s\ntimeline:\n  - ${step}`) });

async function warningsOf(options: object, sleepMs: number): Promise<readonly string[] | undefined> {
  return (await simulate({ ...counter, ...options }, (cluster) => cluster.sleep(sleepMs))).warnings;
}

it.each<[string, object]>([
  ['no random fault began in any seed', { faults: ['crash'] }],
  ['`wipe` needs at least three', { faults: ['wipe'], replicas: 1 }],
  ['replaces `faults`', { faults: ['crash'], ...withStep('{at: 0s, crash: n1}') }],
  ['no answer was lost', { faults: ['lost-answer'] }],
  ['no answer was late', { faults: ['late-answer'] }],
  [':3 never began', withStep('{at: 1s, crash: n1, for: 1s, every: 2s, times: 3}')],
  ['before snapshot-received', withStep('{at: 0s, crash: it, when: snapshot-received}')],
  ['`burst`', withStep('{at: 0s, crash: n1, burst: 5}')],
])('a short script gets the warning "%s"', async (words, options) => {
  expect(await warningsOf(options, 10)).toEqual([expect.stringContaining(words)]);
});

it.each<[string, object]>([
  ['a random fault has begun', { faults: ['crash'] }],
  ['only repetitions of a step are left', withStep('{at: 1s, crash: n1, for: 1s, every: 3s, times: 3}')],
])('a script gets no warning if %s', async (_, options) => {
  expect(await warningsOf(options, 3500)).toBeUndefined();
});

it('`timeMs` ends no explicit `runs`, and otherwise leaves a test undecided if it is too short', async () => {
  const test = (options: object) =>
    simulate({ ...counter, replicas: 1, ...options }, (cluster) => cluster.sleep(1));
  expect(await test({ runs: 4, timeMs: 1 })).toMatchObject({ clusters: 4 });
  await expect(test({ runs: undefined, timeMs: 1 })).rejects.toMatchObject({ name: 'TestUndecided' });
});

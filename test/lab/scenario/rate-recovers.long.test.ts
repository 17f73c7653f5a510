import { parseScenario, runScenario } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { RateRecovers } from '../../../lab/scenarios/features/overload/rate-recovers.ts';

/** Ten calls a second for 200 s, which fail from 2 s until `recoversAtMs`. */
const checkerOf = (faultTimes: number[], recoversAtMs: number) =>
  new RateRecovers(
    () => faultTimes,
    1000,
    () =>
      Array.from({ length: 2000 }, (_, at) => ({
        atMs: 100 * at,
        hasSucceeded: at < 20 || 100 * at >= recoversAtMs,
      })),
  );

it('a long run does not hide a late recovery', () => {
  expect(checkerOf([2000, 3000], 5000).finish()).toBeNull();
  expect(checkerOf([2000, 3000], 15_000).finish()).toContain('only 0 of');
});

it('a run without faults is not checked', () => {
  expect(checkerOf([], 0).hasExamined).toBe(false);
});

it('the time for recovery starts when a triggered fault has ended', async () => {
  const scenario = parseScenario(`
cluster: {snapshots: {entries: 150}}
workload: {clients: 1, operations-per-second: 2, keys: 100, timeout: 500ms, overload: {at: 0s, for: 10s, operations-per-second: 40}}
duration: 10s
timeline: [{at: 1s, for: 2s, when: snapshot-taken, pause: all}]
expect: {rate-recovers: true}`);
  const { checkers } = await runScenario(scenario, { seed: 1 });
  expect(checkers.find(({ name }) => name === 'rate-recovers')?.passed).toBe(true);
});

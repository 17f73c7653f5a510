import { expect, it } from 'vitest';
import { Cluster } from './cluster.ts';

const TTL_MS = 2000;

/** Returns the signals of a lease, a lock, an election and a job, after their process has been paused. No timer has run since. */
async function signalsAfterPause(pauseMs: number): Promise<AbortSignal[]> {
  const cluster = await Cluster.ready(['n1']);
  const { coordinator, process } = cluster.user('a', { ttlMs: TTL_MS });
  const holding = (begin) =>
    cluster.settle(new Promise((resolve) => begin(({ signal }) => new Promise(() => resolve(signal)))));
  const signals = [
    (await cluster.settle(coordinator.leases.grant({ ttlMs: TTL_MS }))).signal,
    await holding((work) => coordinator.locks.request('printer', work)),
    (await cluster.settle(coordinator.elections.campaign('importer', 'a'))).signal,
    await holding((work) => coordinator.jobs.schedule('report', 500, work)),
  ];
  const resume = process.holdPaused();
  await cluster.sleep(pauseMs);
  resume();
  return signals;
}

it.each([0, 1, 2, 3])('signal %i has aborted at once after a pause that outlasts its lease', async (at) => {
  const signal = (await signalsAfterPause(TTL_MS + 1))[at];
  expect(() => signal.throwIfAborted()).toThrow(expect.objectContaining({ reason: 'not-renewed' }));
});

it('a shorter pause aborts no signal', async () => {
  const signals = await signalsAfterPause(500);
  expect(signals.map(({ aborted }) => aborted)).toEqual([false, false, false, false]);
});

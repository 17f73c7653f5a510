import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { readingPrefixOf, readingsIn } from '../../src/coordination/jobs/job-readings.ts';
import { Fleet, never } from './fleet.ts';

const GOLDEN = new URL('../fixtures/jobs/manual-runs.json', import.meta.url);

it.runIf(process.env.MAKE_GOLDEN)('writes the golden file', async () => {
  const options = { timeoutMs: 200, retriesMax: 0 };
  const fleet = Object.assign(await Fleet.ready(), { schedule: '@daily', handler: never, options });
  const { cluster } = fleet;
  const { jobs, kv, locks } = fleet.start('a').coordinator;
  await fleet.until(1000);
  const votes = await cluster.settle(locks.list({ prefix: readingPrefixOf('report') }));
  await cluster.settle(jobs.run('report'));
  for (let requests = 0; requests < 2; requests += 1) {
    jobs.run('report').catch(() => {});
    await cluster.sleep(200);
  }
  const { entries } = await cluster.settle(kv.list({}));
  const keys = Object.fromEntries(entries.map(({ key, value }) => [key, value]));
  writeFileSync(GOLDEN, `${JSON.stringify({ votes, keys }, null, 2)}\n`, { flag: 'wx' });
});

it('the stored outcome, manual run, request and vote of release 0.4.0 are understood', async () => {
  const { votes, keys } = JSON.parse(readFileSync(GOLDEN, 'utf8'));
  expect(readingsIn(readingPrefixOf('report'), votes)).toMatchObject([
    { isBehind: false, isResting: true, replaces: expect.any(Number), spec: ['@daily', 'UTC'] },
  ]);
  const fleet = Object.assign(await Fleet.ready(), { schedule: '@daily' });
  const { cluster } = fleet;
  const { coordinator } = cluster.user('operator');
  // The record names revisions and tokens, which this cluster must have passed.
  await cluster.settle(coordinator.jump(1000));
  for (const [key, value] of Object.entries(keys)) await cluster.settle(coordinator.kv.put(key, value));
  expect(await cluster.settle(coordinator.jobs.status())).toMatchObject([
    {
      name: 'report',
      current: { attempt: 1, isManual: true },
      isRequested: true,
      last: { result: 'timed-out', error: expect.stringContaining('200 ms'), attempt: 1, isManual: true },
      consecutiveFailures: 1,
    },
  ]);
  await fleet.until(4000);
  fleet.start('b');
  await fleet.until(5000);
  expect([fleet.runs, fleet.reported]).toMatchObject([[{ attempt: 2 }, { attempt: 1 }], []]);
});

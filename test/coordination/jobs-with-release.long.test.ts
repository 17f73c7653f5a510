import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { builtRelease, noHistory } from '../promises/releases.ts';
import { Fleet, TTL_MS } from './fleet.ts';

it('instances of release 0.3.0 share a job with instances that rest and run it by hand', {
  timeout: 300_000,
}, async ({ skip }) => {
  const folder = (await builtRelease('0.3.0')) ?? skip(noHistory);
  const load = (name: string) => import(pathToFileURL(join(folder, 'dist/src', name, 'index.js')).href);
  const [{ Coordinator }, { connect }] = await Promise.all([load('coordination'), load('client')]);
  const fleet = Object.assign(await Fleet.ready(), { schedule: 30_000 });
  const { cluster } = fleet;
  const { jobs } = cluster.user('operator').coordinator;
  const reported: unknown[] = [];
  for (const name of ['old1', 'old2']) {
    const platform = cluster.clientPlatform(name);
    const old = new Coordinator(connect({ members: cluster.members, group: 'coordination', platform }), {
      platform,
      ttlMs: TTL_MS,
    });
    const handler = ({ scheduledFor }) => reported.push(fleet.timeOf(scheduledFor));
    old.jobs.schedule('report', 30_000, handler, { onError: (problem) => reported.push(problem) });
  }
  await fleet.until(1000);
  await expect(cluster.settle(jobs.run('report'))).rejects.toThrow('release 0.3.0');
  const current = ['a', 'b', 'c'].map((name) => fleet.start(name));
  await fleet.until(2000);
  expect(await cluster.settle(jobs.run('report'))).toMatchObject({ result: 'succeeded' });
  await fleet.until(8000);
  expect(await cluster.settle(jobs.status())).toMatchObject([{ instances: 5, last: { isManual: true } }]);
  // The resting votes of the crashed majority must be gone before the occurrence.
  for (const { process } of current) process.kill();
  await fleet.until(30_500);
  expect([reported, fleet.runs.length, fleet.reported]).toEqual([[30_000], 1, []]);
  expect(await cluster.settle(jobs.status())).toMatchObject([{ instances: 2, last: null }]);
});

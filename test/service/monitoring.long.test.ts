import { collectMetrics } from 'kontiki/prom-client';
import { Registry } from 'prom-client';
import { expect, it } from 'vitest';
import { COUNTER, endpointsOf, moduleWith, started } from './support.ts';

const sql = { migrations: ['CREATE TABLE t (n INTEGER UNIQUE)'] };
const WARNS =
  "; import { isMainThread } from 'node:worker_threads'; export const node = () => { if (!isMainThread) process.emitWarning('from the worker', 'KontikiWarning'); return {}; }";

it('a member and a client log their problems, and count the failed calls of every API', {
  timeout: 120_000,
}, async () => {
  const options = {
    endpoints: await endpointsOf('n1'),
    sql,
    module: moduleWith(COUNTER + WARNS),
    probeTimeoutMs: 1000,
  };
  const member = await started({ ...options, id: 'n1' });
  const client = await started({ ...options, id: 'web', role: 'client' });
  expect(member.log).toContain('from the worker');
  for (const service of [member, client]) {
    const registry = new Registry();
    collectMetrics({ registry, ...service.metrics });
    service.jobs.schedule(service.id, '@yearly', () => Promise.reject(new Error('no paper')), {
      retriesMax: 0,
    });
    await service.jobs.run(service.id);
    expect(service.log).toContainEqual(expect.stringMatching(/^job .* no paper/));
    const transaction = await service.sql.transaction();
    await expect(transaction.execute('SELECT * FROM missing')).rejects.toThrow();
    await transaction.rollback();
    await Promise.allSettled([
      service.sql.execute('SELECT * FROM missing'),
      service.machine().propose('refuse'),
      service.kv.put('', 1),
    ]);
    const failed = (await registry.metrics()).matchAll(
      /^service_calls_failed_total.*api="(\w+)",reason="(.*)"\} ([1-9])/gm,
    );
    expect([...failed].map((match) => match.slice(1).join(' '))).toEqual([
      'kv coordination-refused 1',
      'sql sqlite-error 2',
      'machine command-refused 1',
    ]);
  }
  await member.close();
  await expect
    .poll(() => client.log, { timeout: 60_000 })
    .toContainEqual(expect.stringMatching(/^web is not ready/));
  expect(client.metrics.services[0]?.metrics().service_ready).toBe(0);
});

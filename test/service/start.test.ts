import { Closed } from 'kontiki';
import { expect, it } from 'vitest';
import { sqliteDriverName } from '../../bench/support/sqlite-driver.ts';
import { endpointsOf, started } from './support.ts';

const PATIENTLY = { timeout: 30_000 };
const HEALTHY = { ok: true, status: 200, reason: 'ok' };

it('a member and a client share keys, locks and tables, and are ready only while the member runs', async () => {
  const sql = { driver: sqliteDriverName, migrations: ['CREATE TABLE notes (text)'] };
  const options = { endpoints: await endpointsOf('n1'), sql };
  const member = await started({ ...options, id: 'n1' });
  const client = await started({ ...options, id: 'web', role: 'client', probeTimeoutMs: 500 });
  await expect.poll(() => member.readiness(), PATIENTLY).toEqual(HEALTHY);
  await expect.poll(() => client.readiness(), PATIENTLY).toEqual(HEALTHY);
  await client.locks.request('notes', async () => {
    await client.kv.put('key', 'value');
    await client.sql.execute("INSERT INTO notes VALUES ('milk')");
  });
  expect((await member.kv.get('key'))?.value).toBe('value');
  expect((await member.sql.execute('SELECT text FROM notes')).rows).toEqual([{ text: 'milk' }]);

  await member.close();
  await expect(member.kv.get('key')).rejects.toThrow(Closed);
  expect(await member.readiness()).toEqual({ ok: false, status: 503, reason: 'the service is closed' });
  expect(await client.readiness()).toMatchObject({ ok: false, status: 503 });
  expect(await client.liveness()).toEqual(HEALTHY);
});

it('a member that has lost its quorum is alive but not ready', async () => {
  const endpoints = await endpointsOf('a', 'b');
  const [a, b] = await Promise.all([started({ id: 'a', endpoints }), started({ id: 'b', endpoints })]);
  await b.close();
  await expect
    .poll(() => a.readiness(), PATIENTLY)
    .toEqual({ ok: false, status: 503, reason: expect.stringContaining('leader') });
  await expect.poll(() => a.liveness(), PATIENTLY).toEqual(HEALTHY);
});

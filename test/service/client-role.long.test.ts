import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { sqliteDriverName } from '../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from '../support/folders.ts';
import { gate } from '../support/waiting.ts';
import { COUNTER, DIST, endpointsOf, moduleWith, started } from './support.ts';

const driver = createRequire(import.meta.url).resolve(sqliteDriverName);
const PATIENTLY = { timeout: 60_000 };

it('a client has the keys, tables and state machine of a member over TLS, and no directory', async () => {
  const certs = temporaryFolder();
  execFileSync(process.execPath, [join(DIST, 'cli/main.js'), 'certs', certs, '--members', 'a']);
  const program = {
    endpoints: await endpointsOf('a'),
    sql: { driver, migrations: ['CREATE TABLE notes (text)'] },
    module: moduleWith(`await null;${COUNTER}`),
  };
  const [directory, unused] = [temporaryFolder(), join(temporaryFolder(), 'data')];
  const starting = started({ ...program, certs, id: 'a', directory });
  const client = await started({ ...program, certs, role: 'client', directory: unused });
  await client.sql.execute("INSERT INTO notes VALUES ('milk')");
  await client.locks.request('one', (lock) => client.kv.put('key', 1, { ifLock: lock }));
  expect(await client.machine().propose(5)).toBe(5);
  const member = await starting;
  expect((await member.kv.get('key'))?.value).toBe(1);
  expect((await client.sql.execute('SELECT text FROM notes')).rows).toEqual([{ text: 'milk' }]);
  expect(await client.metrics.nodes()).toEqual([]);
  expect(existsSync(unused)).toBe(false);

  const plain = await started({ ...program, role: 'client', waitUntilReady: false });
  await expect
    .poll(async () => (await plain.readiness()).reason, PATIENTLY)
    .toContain('the same KONTIKI_SECRET, or KONTIKI_CERTS');
  await expect(started({ directory })).rejects.toThrow('KONTIKI_ROLE=client');
});

it('a client says what to do while its cluster is gone, and carries on with the one that replaces it', async () => {
  const endpoints = await endpointsOf('a');
  const program = { endpoints, coordinator: { ttlMs: 600_000 }, probeTimeoutMs: 500 };
  const former = await started({ ...program, id: 'a' });
  const client = await started({ ...program, role: 'client' });
  await client.kv.put('flags/old', 1);
  const flags = await client.kv.mirror('flags/');
  const [isHeld, onHeld] = gate();
  const holding = client.locks.request('one', ({ signal }) => {
    onHeld();
    return once(signal, 'abort').then(() => signal.reason);
  });
  await isHeld;
  await former.close();
  expect((await client.readiness()).reason).toContain('restart this instance with their KONTIKI_ENDPOINTS');
  expect((await client.liveness()).ok).toBe(true);

  await started({ ...program, id: 'a' });
  await expect.poll(() => client.readiness(), PATIENTLY).toMatchObject({ ok: true });
  await client.kv.put('flags/new', 2);
  expect(await holding).toMatchObject({ reason: 'cluster-changed' });
  await expect.poll(() => [...flags], PATIENTLY).toEqual([['flags/new', 2]]);
  await expect.poll(() => client.log.join(), PATIENTLY).toContain('which has replaced');
});

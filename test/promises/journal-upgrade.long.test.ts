import { fork } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished, vi } from 'vitest';
import { sqliteDriverName as driver } from '../../bench/support/sqlite-driver.ts';
import { DIST, endpointsOf } from '../service/support.ts';
import { kontiki } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { builtRelease, noHistory } from './releases.ts';

const ids = ['n1', 'n2', 'n3'];
const patiently = { timeout: 120_000, interval: 200 };
const BASE = {
  '1_init.sql': 'CREATE TABLE writes (id); CREATE TABLE prices AS SELECT 5 AS amount',
  '3_cents.sql': 'UPDATE prices SET amount = amount * 100',
};
const MERGED = { ...BASE, '2_note.sql': 'ALTER TABLE writes ADD note' };

it('three processes of 0.3.0 take an upgrade, a merged migration and a rollback under load', {
  timeout: 600_000,
}, async (context) => {
  const release = (await builtRelease('0.3.0')) ?? context.skip(noHistory);
  const [root, endpoints] = [temporaryFolder(), (await endpointsOf(...ids)).join()];
  const stops = new Map<string, (signal?: NodeJS.Signals) => Promise<unknown>>();
  const acknowledged: string[] = [];
  let runs = 0;
  onTestFinished(async () => void (await Promise.all([...stops.values()].map((stop) => stop('SIGKILL')))));

  async function deploy(id: string, dist: string, files: object): Promise<() => string> {
    await stops.get(id)?.();
    const migrations = temporaryFolder();
    for (const [name, sql] of Object.entries(files)) writeFileSync(join(migrations, name), sql);
    const library = pathToFileURL(join(dist, 'src/service/index.js'));
    const options = {
      library,
      run: ++runs,
      id,
      endpoints,
      directory: join(root, id),
      sql: { driver, migrations },
    };
    const child = fork(new URL('sql-member.mjs', import.meta.url), [JSON.stringify(options)], {
      execArgv: [],
      silent: true,
    });
    let log = '';
    child.stderr?.on('data', (text) => {
      log += text;
    });
    child.on('message', (written: string) => acknowledged.push(written));
    const exit = once(child, 'exit');
    stops.set(id, (signal) => Promise.all([child.kill(signal), exit]));
    await Promise.race([once(child, 'message'), exit.then(() => Promise.reject(new Error(log)))]);
    return () => log;
  }
  async function command(...words: string[]): Promise<string> {
    const { code, out, err } = await kontiki(
      ...words,
      '--endpoints',
      endpoints,
      '--group',
      'sql',
      '--timeout',
      '60s',
    );
    if (words[0] !== 'status') expect(code, out + err).toBe(0);
    return out;
  }
  const valuesOf = async (sql: string) => JSON.parse(await command('sql', sql, '--json'))[0].rows.flat();

  await Promise.all(ids.map((id) => deploy(id, join(release, 'dist'), BASE)));
  await command('upgrade', '2');
  for (const id of ids) await deploy(id, DIST, BASE);
  expect(await command('status')).toContain('kontiki upgrade --journal --group sql');
  expect(await command('upgrade', '--journal')).toMatch(/3_cents.sql +applied, unverified/);
  for (const id of ['n1', 'n2']) await deploy(id, DIST, MERGED);
  expect(await command('status')).toContain('Migration 2_note.sql is pending: it is missing on n3');
  await deploy('n3', DIST, MERGED);
  await vi.waitUntil(async () => /2_note.sql +applied/.test(await command('migrations')), patiently);
  for (const id of ids) {
    const log = await deploy(id, DIST, BASE);
    await vi.waitUntil(() => log().includes('lacks the applied migration 2_note.sql'), patiently);
  }

  const expected = [...acknowledged];
  const stored = await valuesOf('SELECT id FROM writes WHERE note IS NULL');
  const distinct = new Set(stored);
  expect([expected.filter((id) => !distinct.has(id)), stored.length]).toEqual([[], distinct.size]);
  expect(await valuesOf('SELECT amount FROM prices')).toEqual(['500']);
  await command('check');
});

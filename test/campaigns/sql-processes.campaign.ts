// Runs `sqlDatabase` on real processes: transfers while leaders are killed, and recovery from a write that never ends.
import { type ChildProcess, fork } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { connect } from 'kontiki/client';
import { SqlClient, type SqlCommand, type SqlQuery } from 'kontiki/sqlite';
import { expect, it, onTestFinished, vi } from 'vitest';
import { callChild, killChild } from '../../bench/support/ipc.ts';
import { sqliteDriverName as driver } from '../../bench/support/sqlite-driver.ts';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { valuesOf } from '../sqlite/database/sql-cluster.ts';
import { kontiki } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { until } from '../support/waiting.ts';

const KILLS = Number(process.env.KONTIKI_KILLS ?? 20);
const IDS = ['n1', 'n2', 'n3'];

async function instances(directory: string, callers: readonly number[], ports?: readonly number[]) {
  const used = ports ?? (await freePorts(3));
  const members = IDS.map((id, at) => ({ id, address: `127.0.0.1:${used[at]}` }));
  const journal = join(directory, 'journal');
  writeFileSync(journal, '');
  const children = new Map<string, ChildProcess>();
  const start = (id: string): void => {
    const settings = { id, members, directory, driver, journal, callers: callers[IDS.indexOf(id)] };
    children.set(
      id,
      fork(fileURLToPath(new URL('sql-instance.mjs', import.meta.url)), [JSON.stringify(settings)], {
        execArgv: [],
      }),
    );
  };
  IDS.forEach(start);
  const client = connect<SqlCommand, unknown, SqlQuery, unknown>({ members, requestTimeoutMs: 60_000 });
  const stop = async (): Promise<void> => {
    await Promise.all([...children.values()].map(killChild));
    await client.close();
  };
  onTestFinished(stop);
  const outcomes = () =>
    readFileSync(journal, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => line.split(' '));
  return {
    ports: used,
    members,
    client,
    start,
    stop,
    outcomes,
    child: (id: string) => children.get(id) as ChildProcess,
  };
}

it(`keeps the transfers of 16 callers on three instances while ${KILLS} leaders are killed`, async () => {
  const { client, child, start, outcomes } = await instances(temporaryFolder(), [6, 5, 5]);
  const acknowledged = () =>
    outcomes().filter(([, outcome]) => outcome !== 'failed' && outcome !== 'unknown');
  for (let kill = 0; kill <= KILLS; kill += 1) {
    const before = acknowledged().length;
    await until(() => acknowledged().length >= before + 100, {
      what: '100 more transfers',
      withinMs: 120_000,
      everyMs: 100,
    });
    if (kill === KILLS) break;
    const { id } = await client.waitForLeader();
    expect(child(id).exitCode).toBeNull();
    await killChild(child(id));
    start(id);
  }
  await Promise.all(IDS.map((id) => callChild(child(id), { kind: 'stop' })));
  const db = new SqlClient(client);
  const stored = await valuesOf(db, 'SELECT name, token FROM transfers');
  const tokens = new Map(stored as [string, string][]);
  expect(tokens.size).toBe(stored.length);
  for (const [name = '', outcome] of outcomes())
    if (outcome !== 'unknown') expect(tokens.get(name) ?? 'failed').toBe(outcome);
  expect(await valuesOf(db, 'SELECT sum(balance) FROM accounts')).toEqual([[400]]);
  const lostUpdates =
    'SELECT id FROM accounts WHERE balance <> 100 + (SELECT sum(amount * ((target = id) - (source = id))) FROM transfers)';
  expect(await valuesOf(db, lostUpdates)).toEqual([]);
  expect(await callChild(child('n1'), { kind: 'check' })).toMatchObject({ verdict: 'agreed' });
  const errors: Record<string, number> = {};
  for (const [, , error] of outcomes()) if (error !== undefined) errors[error] = (errors[error] ?? 0) + 1;
  console.log(
    `${acknowledged().length} of ${outcomes().length} transfers were acknowledged, and ${stored.length} are stored`,
    errors,
  );
});

it('recovers a cluster without a committed write that never ends', async () => {
  const directory = temporaryFolder();
  vi.stubEnv('KONTIKI_UNTRIED', 'true');
  const stuck = await instances(directory, [0, 0, 0]);
  vi.unstubAllEnvs();
  await new SqlClient(stuck.client).execute('UPDATE accounts SET balance = 1');
  const endless =
    'UPDATE accounts SET balance = (WITH n (i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n)';
  await expect(new SqlClient(stuck.client, { timeoutMs: 5000 }).execute(endless)).rejects.toMatchObject({
    outcomeKnown: false,
  });
  await stuck.stop();

  const [survivors, out] = [IDS.map((id) => join(directory, id)), join(directory, 'recovered')];
  const listings = await Promise.all(
    survivors.map((survivor) => kontiki('inspect', survivor, '--entries', '1..30')),
  );
  const [, index = ''] = /^(\d+) .*UNION ALL/m.exec(listings.map(({ out }) => out).join('')) ?? [];
  const members = stuck.members.flatMap(({ id, address }) => ['--member', `${id}=${address}`]);
  const recover = ['recover', ...survivors, '--out', out, ...members, '--omit', index, '--json'];
  const { phrase } = JSON.parse((await kontiki(...recover)).out);
  expect(await kontiki(...recover, '--confirm', phrase)).toMatchObject({ code: 0 });

  const db = new SqlClient((await instances(out, [0, 0, 0], stuck.ports)).client);
  await db.execute('UPDATE accounts SET balance = balance + 1');
  expect(await valuesOf(db, 'SELECT sum(balance) FROM accounts')).toEqual([[8]]);
});

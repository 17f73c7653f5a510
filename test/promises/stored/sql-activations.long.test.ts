import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RaftNode } from 'kontiki';
import { readMigrations, SqlClient, sqlDatabase } from 'kontiki/sqlite';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it } from 'vitest';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { runCli } from '../../support/cli.ts';
import { closedLater } from '../libraries.ts';
import { fixtures, Recording } from '../recordings.ts';

// An operator takes a database in an earlier command format to the current one.

const { readSql } = await import(`${fixtures}/0.3.0/workloads.mjs`);

/** Copies a recorded database, and puts its migrations into the folder `migrations` beside it. */
function databaseOf(recording: Recording): string {
  const folder = recording.copyOf('database');
  cpSync(join(fixtures, '0.3.0/migrations'), join(folder, 'migrations'), { recursive: true });
  return folder;
}

async function open(folder: string) {
  const network = memoryNetwork();
  const migrations = readMigrations(join(folder, 'migrations'));
  const node = await RaftNode.open({
    id: 'n1',
    storage: fileStorage({ directory: join(folder, 'raft') }),
    transport: network.transport('n1:1'),
    stateMachine: sqlDatabase({ directory: join(folder, 'state'), driver, migrations }),
    serveAdmin: { insecure: true },
    serveClients: true,
    requestTimeoutMs: 60_000,
  });
  await closedLater(node)
    .on('migration-warning', () => {})
    .on('state-rebuilt', () => {})
    .ready();
  const kontiki = async (...words: string[]): Promise<string> => {
    const variables = { KONTIKI_ENDPOINTS: 'n1=n1:1' };
    const env = testMachine({ variables, clientPlatform: { dial: network.dial } });
    const { code, out, err } = await runCli([...words, '--timeout', '60s'], env);
    if (words[0] !== 'status') expect(code, out + err).toBe(0);
    return out;
  };
  return { node, kontiki, sql: new SqlClient(node, { busyTimeoutMs: 60_000, sharedCommits: true }) };
}

it('a database of 0.3.0 starts its journal, and then takes a merged migration and a rollback', async () => {
  const folder = databaseOf(new Recording('0.3.0', 'directories'));
  const merged = join(folder, 'migrations/3_note.sql');
  const upgraded = await open(folder);
  const before = await readSql(upgraded.sql);
  expect(await upgraded.kontiki('status')).toContain('kontiki upgrade --journal');
  expect(await upgraded.kontiki('upgrade', '--journal')).toMatch(/2_cents.sql +applied, unverified/);
  await upgraded.node.close();

  // This file sorts before an applied one, so a list of positions would run `10_stock.sql` again.
  writeFileSync(merged, 'CREATE INDEX by_price ON items (price)');
  const deployed = await open(folder);
  await deployed.node.activateVersion(4);
  expect(await deployed.kontiki('migrations')).toMatch(/3_note.sql +applied/);
  await deployed.node.close();

  rmSync(merged);
  const { node, sql } = await open(folder);
  expect(node.status().versions.migrations?.warnings).toEqual([
    expect.stringContaining('lacks the applied migration 3_note.sql'),
  ]);
  expect((await sql.execute('SELECT count(*) FROM items INDEXED BY by_price')).rows[0]?.[0]).toBe(6);
  expect(await readSql(sql)).toEqual(before);
});

const COUNT = 'INSERT INTO extra_1 SELECT count(*) FROM extra_1';
const TYPO = 'INSERT INTO extra_1 VALUES (slug(1))';

/** Makes five inserts, and returns the errors of writes that the leader refuses. */
async function work(sql: SqlClient): Promise<unknown[]> {
  const transact = async () => {
    const tx = await sql.transaction();
    await expect(tx.execute(TYPO)).rejects.toThrow('no such function');
    await tx.execute(COUNT);
    await tx.commit();
  };
  await Promise.all([transact(), transact(), transact(), sql.execute(COUNT), sql.execute(COUNT)]);
  const refused = [
    sql.batch([COUNT, TYPO]),
    sql.execute(TYPO),
    sql.executeMultiple(`${COUNT};\n${TYPO}`),
    sql.batch([`${COUNT} RETURNING zeroblob(17000000)`]),
  ];
  return (await Promise.allSettled(refused))
    .map((outcome) => Object(outcome).reason)
    .map((reason) => ({ ...reason, message: reason.message }));
}

it('a database of 0.4.0 activates command format 3, and keeps its rows and its errors', async () => {
  const folder = databaseOf(new Recording('0.4.0', 'directories'));
  cpSync(join(fixtures, '0.4.0/2_cents.sql'), join(folder, 'migrations/2_cents.sql'));
  const { node, kontiki, sql } = await open(folder);
  const before = await readSql(sql);
  expect(node.status().versions.active.commandFormat).toBe(2);
  const errors = await work(sql);
  expect(await kontiki('upgrade', '--command-format', '3')).toContain('Command format 3 is active');
  expect(await work(sql)).toEqual(errors);
  await node.close();

  // Without its state, the replica replays the entries of both formats.
  rmSync(join(folder, 'state'), { recursive: true });
  const rebuilt = await open(folder);
  expect(await readSql(rebuilt.sql)).toEqual(before);
  const { rows } = await rebuilt.sql.execute('SELECT a FROM extra_1 ORDER BY a');
  expect(rows.map((row) => row[0])).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  expect(rebuilt.node.status().versions.active.commandFormat).toBe(3);
});

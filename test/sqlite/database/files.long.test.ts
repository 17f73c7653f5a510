import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { RaftNode } from 'kontiki';
import { importDatabase, sqlDatabase, sqliteStateMachine } from 'kontiki/sqlite';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { expect, it, onTestFinished } from 'vitest';
import { connectSqlite, sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';
import { freePorts } from '../../../lab/worlds/world/processes/free-ports.ts';
import { kontiki } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { membersOf } from '../../support/replicas.ts';
import { sqlCluster, valuesOf } from './sql-cluster.ts';

const SCHEMA = 'CREATE TABLE notes (text UNIQUE ON CONFLICT ROLLBACK, at DEFAULT CURRENT_DATE)';
const DUMP = `PRAGMA foreign_keys=OFF; BEGIN TRANSACTION; ${SCHEMA}; INSERT INTO notes VALUES('milk', 0); COMMIT;`;

it('imports a file, runs SQL and exports a plain file from the command line', async () => {
  const folder = temporaryFolder();
  const [source, data, exported] = [join(folder, 'in.db'), join(folder, 'data'), join(folder, 'out.db')];
  const original = connectSqlite(source);
  original.exec(`PRAGMA journal_mode = WAL; ${DUMP} UPDATE notes SET rowid = 7`);
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const imported = await kontiki(
    'sql-import',
    source,
    '--migrated',
    '1',
    '--out',
    data,
    '--member',
    `n1=${address}`,
    '--driver',
    driver,
  );
  original.close();
  expect(imported).toMatchObject({ code: 0, err: '' });
  const node = await RaftNode.open({
    id: 'n1',
    storage: fileStorage({ directory: join(data, 'n1') }),
    transport: tcpTransport({ listen: address }),
    stateMachine: sqlDatabase({ directory: join(data, 'sqlite'), driver }),
    serveClients: true,
    serveAdmin: { insecure: true },
  });
  onTestFinished(() => node.close());
  const run = (...args: string[]) => kontiki(...args, '--endpoints', `n1=${address}`);
  expect(
    await run('sql', "INSERT INTO notes (text) VALUES ('it''s'); SELECT text FROM notes ORDER BY rowid"),
  ).toMatchObject({
    code: 0,
    out: "1 row changed.\ntext\n'milk'\n'it''s'\n",
  });
  const script = join(folder, 'script.sql');
  writeFileSync(script, "INSERT INTO notes VALUES ('eggs', 0); INSERT INTO notes VALUES ('milk', 0)");
  expect(await run('sql', '--file', script)).toMatchObject({
    code: 1,
    err: expect.stringContaining('UNIQUE'),
  });
  writeFileSync(script, 'SELECT 1;\n-- Rollback\nDELETE FROM notes');
  expect(await run('sql', '--file', script)).toMatchObject({
    code: 2,
    err: expect.stringContaining('undo itself'),
  });
  expect(await run('sql', 'BEGIN; DELETE FROM notes; ROLLBACK')).toMatchObject({ code: 0 });
  writeFileSync(`${exported}-wal`, 'left by an earlier database');
  expect(await run('sql-export', exported, '--driver', driver)).toMatchObject({
    code: 2,
    err: expect.stringContaining('out.db-wal'),
  });
  rmSync(`${exported}-wal`);
  expect(await run('sql-export', exported, '--driver', driver)).toMatchObject({ code: 0 });
  expect(await run('sql-export', exported, '--driver', driver)).toMatchObject({ code: 2 });
  expect(readdirSync(folder).filter((name) => name.startsWith('out'))).toEqual(['out.db']);
  const copy = connectSqlite(exported);
  onTestFinished(() => void copy.close());
  expect(
    copy
      .prepare("SELECT sql FROM sqlite_schema WHERE type = 'table'")
      .all()
      .map(({ sql }) => sql),
  ).toEqual([SCHEMA]);
  expect(
    copy
      .prepare('SELECT rowid AS id FROM notes ORDER BY 1')
      .all()
      .map(({ id }) => id),
  ).toEqual([7, 8]);
  expect(copy.prepare('PRAGMA user_version').get()?.user_version).toBe(1);
  expect(copy.prepare('PRAGMA application_id').get()?.application_id).toBe(0);
});

it('starts a cluster from a dump with a byte order mark, without its statistics, and runs only the migrations that it has not had', async () => {
  const folder = temporaryFolder();
  const [file, out] = [join(folder, 'dump.sql'), join(folder, 'data')];
  writeFileSync(file, `\uFEFF${DUMP} ANALYZE`);
  await importDatabase({ file, out, members: membersOf(['n1']), driver, version: 2 });
  const migrations = ['CREATE TABLE never (a)', 'DROP TABLE never', "UPDATE notes SET text = 'oat ' || text"];
  const { first, client } = await sqlCluster({
    migrations,
    storage: (id) => fileStorage({ directory: join(out, id) }),
  });
  await first.waitForLeader();
  await first.activateVersion(3);
  expect(await valuesOf(client(), 'SELECT text FROM notes')).toEqual([['oat milk']]);
  expect(await valuesOf(client(), "SELECT name FROM sqlite_schema WHERE name GLOB 'sqlite_stat*'")).toEqual(
    [],
  );
});

it.each([
  [DUMP.replace('COMMIT;', ''), 'may be truncated'],
  ['', 'no tables'],
  ['CREATE TABLE kontiki_position (a)', 'reserved'],
  ['CREATE TABLE a (id INTEGER PRIMARY KEY, b REFERENCES a); INSERT INTO a VALUES (1, 2)', 'foreign key'],
  ['CREATE TABLE a (b); INSERT INTO a (rowid) VALUES (0x7fffffffffffffff)', 'rowid above'],
  [
    "CREATE TABLE a (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO sqlite_sequence VALUES ('a', 0x7fffffffffffffff)",
    'rowid above',
  ],
  ['CREATE VIEW pages AS SELECT rootpage FROM sqlite_master', 'drop or change "pages"'],
  ["CREATE VIRTUAL TABLE f USING fts5 (a, content = '', contentless_delete = 1)", 'contentless_delete'],
  ['CREATE TABLE a (\u00a0b)', 'U+00A0'],
  [DUMP, 'no journal of its migrations: set --migrated'],
  ['SQLite format 3\0 and nothing else', 'not a database'],
])('refuses to import %j, and leaves nothing behind', async (content, message) => {
  const folder = temporaryFolder();
  const [file, out] = [join(folder, 'in'), join(folder, 'data')];
  writeFileSync(file, content);
  await expect(importDatabase({ file, out, members: membersOf(['n1']), driver })).rejects.toThrow(message);
  expect(readdirSync(folder)).toEqual(['in']);
});

it('takes a folder of migrations, whose names a restore lists', async () => {
  const folder = temporaryFolder();
  const [backup, out] = [join(folder, 'backup'), join(folder, 'out')];
  writeFileSync(join(folder, '1_notes.sql'), SCHEMA);
  const own = { directory: out, connect: connectSqlite, migrations: folder, apply() {}, query() {} };
  expect(() => sqliteStateMachine(own)).not.toThrow();
  expect(() => sqliteStateMachine({ ...own, versionMin: 2 })).toThrow('versionMin');
  expect(() => sqliteStateMachine({ ...own, migrations: SCHEMA })).toThrow('cannot read the folder');
  const { first, client } = await sqlCluster({ migrations: pathToFileURL(folder) });
  await client().execute('DELETE FROM notes');
  await writeFile(backup, await first.backup());
  expect(await kontiki('restore', backup, '--out', out, '--member', 'n1=127.0.0.1:1')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/has had 1 migration.\n +1_notes.sql\n.*remove or correct it/s),
  });
  expect(readdirSync(out)).toEqual(['n1']);
});

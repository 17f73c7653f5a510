import { once } from 'node:events';
import { copyFileSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { exportDatabase, importDatabase } from 'kontiki/sqlite';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { connectSqlite, sqliteDriverName as driver } from '../../../../bench/support/sqlite-driver.ts';
import { DIST } from '../../../service/support.ts';
import { bytesOf } from '../../../support/chunks.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { driverWith } from '../drivers.ts';
import { sqlCluster, valuesOf } from '../sql-cluster.ts';

const migrations = ['CREATE TABLE t (id INTEGER PRIMARY KEY, v)'];
const numbers = (count: number) =>
  `(WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s LIMIT ${count}) SELECT n FROM s)`;
const ENDLESS = `SELECT count(*) FROM ${numbers(-1)}`;
const patient = { timeoutMs: 120_000 };
const polling = { timeout: 60_000 };

afterEach(() => vi.unstubAllEnvs());

it('an endless statement fails one call, in and outside a transaction', async () => {
  const db = (await sqlCluster({ migrations, writeTimeoutMs: 1500 })).client('remote', patient);
  const interrupted = { code: 'SQLITE_INTERRUPT', message: expect.stringContaining('1500 ms') };
  await expect(db.execute(`INSERT INTO t (v) ${ENDLESS}`)).rejects.toMatchObject(interrupted);
  const [first, second] = [ENDLESS, `INSERT INTO t (v) ${ENDLESS}`];
  const tx = await db.transaction();
  await tx.execute('INSERT INTO t VALUES (1, 1)');
  await expect(tx.execute(first)).rejects.toMatchObject(interrupted);
  expect(await valuesOf(tx, 'SELECT id FROM t')).toEqual([[1]]);
  await expect(tx.execute(second)).rejects.toMatchObject(interrupted);
  await db.execute('INSERT INTO t VALUES (2, 2)');
  expect([tx.closed, await valuesOf(db, 'SELECT id FROM t')]).toEqual([true, [[2]]]);
});

it('limits the memory and the result of writes and queries, and allows the largest result', async () => {
  const db = (await sqlCluster({ migrations, queryTimeoutMs: 100_000 })).client(0, patient);
  await expect(db.execute(`SELECT printf('%4000d', n) FROM ${numbers(-1)}`)).rejects.toThrow(
    'memoryBytesMax',
  );
  await expect(db.execute('INSERT INTO t VALUES (1, hex(zeroblob(400000000)))')).rejects.toThrow(
    'memoryBytesMax',
  );
  await expect(db.execute('INSERT INTO t VALUES (1, zeroblob(17000000)) RETURNING v')).rejects.toThrow(
    'SQLITE_TOOBIG',
  );
  expect(await valuesOf(db, 'SELECT id FROM t')).toEqual([]);
  expect((await db.execute(`SELECT zeroblob(1008) FROM ${numbers(2 ** 14)}`)).rows).toHaveLength(2 ** 14);
});

it('the children need no temporary folder, ignore a preload, and keep their files private', async () => {
  const [folder, directory] = [temporaryFolder(), temporaryFolder()];
  writeFileSync(join(folder, 'agent.cjs'), 'throw new Error("the port is in use")');
  vi.stubEnv('NODE_OPTIONS', `--require ${JSON.stringify(join(folder, 'agent.cjs'))}`);
  const temporary = driverWith({ temporary: '() => process.env.SQLITE_TMPDIR ?? process.env.TMP' });
  const { client, first } = await sqlCluster({ migrations, directory, driver: temporary });
  await client(0, patient).execute('INSERT INTO t VALUES (1, "temporary"())');
  expect(await valuesOf(client(0, patient), 'SELECT v, "temporary"() FROM t')).toEqual([
    [directory, directory],
  ]);
  const [backup, out] = [join(folder, 'backup'), join(directory, 'state.export')];
  writeFileSync(backup, await bytesOf(first.backup()));
  await exportDatabase({ backup, out, driver });
  const files = readdirSync(directory).filter((name) => name.startsWith('state.'));
  if (process.platform !== 'win32')
    expect(files.map((name) => statSync(join(directory, name)).mode & 7)).toEqual([0, 0, 0, 0]);
});

it('the children inherit all variables but those of the secret', async () => {
  const variables = {
    KONTIKI_SECRET: 'one',
    KONTIKI_CLUSTER_SECRET: 'two',
    DRIVER_SETTING: 'three',
    KONTIKI_TOKEN_SECRET: 'four',
    KONTIKI_SECRET_PEPPER: 'five',
  };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const inherited = `() => ${JSON.stringify(Object.keys(variables))}.map((name) => process.env[name]).join()`;
  const db = (await sqlCluster({ migrations, driver: driverWith({ inherited }) })).client(0, patient);
  await db.execute('INSERT INTO t VALUES (1, inherited())');
  expect(await valuesOf(db, 'SELECT v, inherited() FROM t')).toEqual([Array(2).fill(',,three,four,five')]);
});

it('calls fail while no process can start, and work again afterwards', async () => {
  const { client, first } = await sqlCluster({
    migrations,
    driver: driverWith({ pid: '() => process.pid' }),
  });
  const db = client(0, patient);
  const [[pid]] = await valuesOf(db, 'INSERT INTO t VALUES (1, pid()) RETURNING v');
  await first.snapshot();
  const { execPath } = process;
  onTestFinished(() => void Object.assign(process, { execPath }));
  process.execPath = join(temporaryFolder(), 'missing');
  process.kill(pid as number, 'SIGKILL');
  await expect(db.execute('SELECT 1')).rejects.toThrow('could not start');
  await vi.waitUntil(() => first.metrics().raft_sql_writer_restarts_total > 5, polling);
  process.execPath = execPath;
  await db.execute('INSERT INTO t VALUES (2, 2)');
  expect(await valuesOf(db, 'SELECT id FROM t')).toEqual([[1], [2]]);
});

it.runIf(process.platform === 'linux')('a blocked child ends with the thread that started it', async () => {
  const start = [
    'start',
    driverWith({ pid: '() => process.pid' }),
    ':memory:',
    { timeMs: 1e9, memoryBytes: 1e9 },
  ];
  const worker = new Worker(
    `import('${pathToFileURL(join(DIST, 'src/platform/system/node-processes.js'))}').then(({ spawnProcess }) => {
      const onMessage = ([, [answer] = []]) => answer && require('node:worker_threads').parentPort.postMessage(answer[0][2][0][0]);
      const child = spawnProcess({ module: 'dist/src/sqlite/database/query-process.js', directory: '.' }, { onMessage });
      for (const message of ${JSON.stringify([start, ...['SELECT pid()', ENDLESS].map((sql) => ['run', [[[sql, []]]]])])}) child.send(message);
    })`,
    { eval: true, execArgv: [] },
  );
  const [pid] = await once(worker, 'message');
  await worker.terminate();
  // No thread is left to reap the process.
  await vi.waitUntil(() => /\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8')), polling);
});

it('overlapping queries make way for a checkpoint', async () => {
  const directory = temporaryFolder();
  const nap = driverWith({ nap: '(ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)' });
  const db = (await sqlCluster({ migrations, directory, driver: nap, queryTimeoutMs: 60_000 })).client(
    0,
    patient,
  );
  const write = () => db.execute('REPLACE INTO t VALUES (1, randomblob(2000000))');
  const sizes: number[] = [];
  await write();
  const read = async (ms: number) => {
    while (sizes.length < 40) await db.execute(`SELECT nap(${ms}) FROM t`);
  };
  const readers = [read(170), read(230), read(290)];
  while (sizes.length < 40) {
    await write();
    await db.execute('SELECT nap(50)');
    sizes.push(statSync(join(directory, 'state.db-wal')).size);
  }
  await Promise.all(readers);
  expect(Math.max(...sizes)).toBeLessThan(48 * 2 ** 20);
});

it('a query that finds damage stops the replica, which then rebuilds its database', async () => {
  const directory = temporaryFolder();
  const { client, nodes, restart } = await sqlCluster({ migrations, directory });
  await client(0, patient).execute(`INSERT INTO t SELECT n, zeroblob(1000) FROM ${numbers(1000)}`);
  await nodes[0].close();
  const path = join(directory, 'state.db');
  const connection = connectSqlite(path);
  connection.exec('PRAGMA wal_checkpoint(TRUNCATE)');
  connection.close();
  writeFileSync(path, readFileSync(path).fill(0x5a, 100 * 4096, 110 * 4096));
  await restart(0);
  const stopped = once(nodes[0], 'stopped');
  await expect(client(0, patient).execute('SELECT sum(id) FROM t')).rejects.toThrow();
  expect((await stopped)[0].error.message).toContain('is corrupt');
  await restart(0);
  expect(await valuesOf(client(0, patient), 'SELECT count(v) FROM t')).toEqual([[1000]]);
});

it('an import leaves the files of its source as they are', async () => {
  const [live, source] = [temporaryFolder(), temporaryFolder()];
  const connection = connectSqlite(join(live, 'a.db'));
  connection.exec(`PRAGMA journal_mode = WAL; ${migrations[0]}`);
  for (const name of ['a.db', 'a.db-wal']) copyFileSync(join(live, name), join(source, name));
  connection.close();
  const contents = () => readdirSync(source).map((name) => readFileSync(join(source, name), 'hex'));
  const before = contents();
  await importDatabase({
    file: join(source, 'a.db'),
    version: 1,
    out: join(live, 'out'),
    members: [{ id: 'n1', address: '127.0.0.1:1' }],
    driver,
  });
  expect(contents()).toEqual(before);
});

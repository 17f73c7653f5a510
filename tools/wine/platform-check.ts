/**
 * Checks the library on the system that runs this file: the storage conformance suite with both backends, the
 * offline functions, and clusters of three processes. It needs only Node, the build and an SQLite driver.
 */

import { deepStrictEqual, ok, rejects } from 'node:assert/strict';
import { createWriteStream } from 'node:fs';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { adoptGroup } from '../../src/host/adopt-group.ts';
import { RaftHost, RaftNode } from '../../src/index.ts';
import { exportDatabase, importDatabase, SqlClient, sqlDatabase } from '../../src/sqlite/index.ts';
import { storageConformance } from '../../src/storage/conformance.ts';
import { fileStorage, recoverCluster, restoreBackup } from '../../src/storage-api/index.ts';
import { memoryNetwork } from '../../src/transport/index.ts';
import { checkCluster } from './cluster-check.ts';
import { checkService } from './service-check.ts';
import { driver } from './service-module.ts';

const root = await mkdtemp(join(tmpdir(), 'kontiki-platform-'));
const newFolder = (): Promise<string> => mkdtemp(join(root, 'case é '));
const members = [{ id: 'a', address: 'a' }];
const counts = { passed: 0, failed: 0 };

async function check(name: string, body: () => Promise<void>): Promise<void> {
  try {
    await body();
    counts.passed += 1;
  } catch (error) {
    counts.failed += 1;
    console.log(`FAILED: ${name}\n`, error);
  }
}

async function checkConformance(backend: 'files' | 'level'): Promise<void> {
  const cases: [string, () => Promise<void>][] = [];
  const hooks = {
    describe: (_: string, body: () => void) => body(),
    it: (...one: (typeof cases)[0]) => cases.push(one),
  };
  storageConformance(hooks, backend, async () => {
    const directory = await newFolder();
    return {
      storage: () => fileStorage({ directory, backend }),
      dispose: () => rm(directory, { recursive: true }),
    };
  });
  console.log(`Storage conformance, backend ${backend}: ${cases.length} cases`);
  for (const [name, body] of cases) await check(`${backend}: ${name}`, body);
}

function register() {
  let value = '';
  return {
    apply: (next: string) => (value = next),
    query: () => value,
    snapshot: () => [Buffer.from(value)],
    async restore(chunks: AsyncIterable<Uint8Array>) {
      value = '';
      for await (const chunk of chunks) value += Buffer.from(chunk).toString();
    },
  };
}

const placeOf = (directory: string) => ({
  id: 'a',
  storage: fileStorage({ directory }),
  transport: memoryNetwork().transport('a'),
});

async function checkGroupNames(): Promise<void> {
  const directory = await newFolder();
  for (const isRestart of [false, true]) {
    await using host = await RaftHost.open(placeOf(directory));
    for (const group of ['Orders', 'orders', 'orders.', 'con', 'x'.repeat(64)]) {
      const node = await host.open(group, { stateMachine: register(), bootstrap: { members } });
      await node.waitForLeader();
      if (!isRestart) await node.propose(group).then(() => node.snapshot());
      deepStrictEqual(await node.read(), group);
    }
  }
}

async function checkOfflineFunctions(): Promise<void> {
  const folder = await newFolder();
  const [first, backup, restored, recovered] = ['first', 'backup', 'restored', 'recovered'].map((name) =>
    join(folder, name),
  ) as [string, string, string, string];
  const open = async (directory: string) => {
    const node = await RaftNode.open({
      ...placeOf(directory),
      stateMachine: register(),
      bootstrap: { members },
    });
    await node.waitForLeader();
    return node;
  };
  const node = await open(first);
  await node.propose('kept');
  await pipeline(await node.backup(), createWriteStream(backup)).finally(() => node.close());
  // An empty output folder may exist already, and its path may end in a separator.
  await mkdir(restored);
  await restoreBackup({ backup, out: join(restored, '/'), members });
  const options = { survivors: [join(restored, 'a')], out: recovered, members };
  await rejects(recoverCluster({ ...options, out: join(restored, 'a', 'out') }), /is inside/);
  const { account } = await recoverCluster(options);
  ok((await recoverCluster({ ...options, confirm: account.phrase })).cluster);
  const last = await open(join(recovered, 'a'));
  deepStrictEqual(await last.read().finally(() => last.close()), 'kept');

  const [into, made] = [join(folder, 'host'), join(folder, 'made')];
  const host = await RaftHost.open(placeOf(into));
  const other = await host.open('other', { stateMachine: register(), bootstrap: { members } });
  await other.waitForLeader().finally(() => host.close());
  await restoreBackup({ backup, out: made, members });
  await adoptGroup({ made: join(made, 'a'), into });
  deepStrictEqual(await readdir(made), []);
}

/** The second round imports the file that the first has exported. */
async function checkImportAndExport(): Promise<void> {
  let file = join(await newFolder(), 'dump.sql');
  await writeFile(file, 'CREATE TABLE visits (n); INSERT INTO visits VALUES (0)');
  for (const expected of [1, 2]) {
    const folder = await newFolder();
    const [out, backup] = [join(folder, 'out'), join(folder, 'backup')];
    await importDatabase({ file, out, members, driver, version: 1 });
    const stateMachine = sqlDatabase({ directory: join(folder, 'sql'), driver });
    await using node = await RaftNode.open({ ...placeOf(join(out, 'a')), stateMachine });
    await node.waitForLeader();
    const { rows } = await new SqlClient(node).execute('UPDATE visits SET n = n + 1 RETURNING n');
    deepStrictEqual(rows[0]?.n, expected);
    await pipeline(await node.backup(), createWriteStream(backup));
    file = join(folder, 'exported.db');
    await exportDatabase({ backup, out: file, driver });
  }
}

console.log(`Node ${process.version} on ${process.platform}, with ${driver}`);
await checkConformance('files');
await checkConformance('level');
for (const [name, body] of [
  ['Groups with similar and reserved names keep their own state', checkGroupNames],
  ['A backup is restored, recovered, and moved into a host', checkOfflineFunctions],
  ['An SQL database is imported and exported', checkImportAndExport],
  ['Three processes on disk and TCP', async () => checkCluster(await newFolder())],
  ['Three services with SQLite and coordination', async () => checkService(await newFolder())],
] as const) {
  console.log(name);
  await check(name, body);
}
await check('All files are closed', () => rm(root, { recursive: true }));
console.log(`${counts.passed} passed, ${counts.failed} failed`);
process.exit(counts.failed === 0 ? 0 : 1);

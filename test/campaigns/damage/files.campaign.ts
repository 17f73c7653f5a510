import {
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { GroupRegistry } from '../../../src/host/group-registry.ts';
import { fileStorage } from '../../../src/storage/index.ts';
import { clusterUnderLoad, soon } from './supervised.ts';

const scrubIntervalMs = Number(process.env.KONTIKI_SCRUB_MS ?? 500);

const common = {
  identity: /^raft\/identity$/,
  'one hard state': /^raft\/hard-state-1$/,
  'both hard states': /^raft\/hard-state-/,
  watermark: /^raft\/mark$/,
  "groups' floors": /^raft\/floor-(default|sql)/,
  "registry's floor": /^raft\/floor-kontiki/,
  "groups' snapshots": /^raft\/snapshots-(default|sql)/,
  "registry's snapshots": /^raft\/snapshots-kontiki/,
  'whole shard': /^raft\/shard-0\//,
  locks: /^(raft|sql)\/lock\//,
  'ignore files': /^(raft|sql)\/\.gitignore$/,
  database: /^sql\/state\.db$/,
  WAL: /^sql\/state\.db-wal$/,
  'WAL index': /^sql\/state\.db-shm$/,
  'SQL notes': /^sql\/[^/]+\.(json|txt)$/,
};
const kinds = {
  files: {
    ...common,
    'last segment': /\.blocks$/,
    'older segments': /\.blocks$/,
    'segment indexes': /\.index$/,
  },
  level: {
    ...common,
    CURRENT: /shard-0\/CURRENT/,
    manifest: /shard-0\/MANIFEST/,
    journal: /shard-0\/\d+\.log/,
    tables: /shard-0\/\d+\.ldb/,
  },
};
const ranges = { 'last segment': [-1], 'older segments': [0, -1] };

/** Ignores the zeros at the end of a file, which hold no data. */
const usedBytesOf = (path) => {
  const bytes = readFileSync(path);
  return bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1);
};

const damages = {
  deleted: (path) => rmSync(path),
  truncated: (path) => truncateSync(path, usedBytesOf(path).length >> 1),
  corrupted(path) {
    const bytes = usedBytesOf(path);
    const from = bytes.length >> 1;
    const inverted = bytes.subarray(from, from + 5000).map((byte) => ~byte);
    const file = openSync(path, 'r+');
    writeSync(file, inverted, 0, inverted.length, from);
    closeSync(file);
  },
};

function damage(directory, backend, kind, how) {
  const files = readdirSync(directory, { recursive: true })
    .filter((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.isFile())
    .sort();
  const patterns = Object.values(kinds[backend]);
  expect(
    files.filter((name) => !patterns.some((pattern) => pattern.test(name))),
    'files of no kind',
  ).toEqual([]);
  const chosen = files.filter((name) => kinds[backend][kind].test(name)).slice(...(ranges[kind] ?? []));
  expect(chosen, 'the files to damage').not.toEqual([]);
  for (const name of chosen) damages[how](join(directory, name));
}

/** A registry has a floor only after its second snapshot, and a member may have registered all groups in its first. */
async function compactRegistry({ id, directory, storage }) {
  const instance = await fileStorage({ ...storage, directory: join(directory, 'raft') }).open({
    id,
    isShared: true,
  });
  const registry = await GroupRegistry.open(instance);
  await registry.append([registry.find('default')]);
  await registry.close();
  await instance.close();
}

/** Gives the member snapshots, compaction points and, through a restart, LevelDB tables and a checkpointed database. */
async function createFiles(cluster, victim, kind) {
  await cluster.writes(30);
  for (const group of ['default', 'sql'])
    expect(await cluster.cli('snapshot', '--member', 'n1', '--group', group)).toMatchObject({ code: 0 });
  await cluster.writes(10);
  await victim.kill();
  if (kind === "registry's floor") await compactRegistry(victim.options);
  victim.start();
  await soon(cluster.expectHealth);
  await cluster.writes(20);
}

/** Reads all data of the member, and compares it with the others'. An error may be the first sign of the damage, but a wrong answer fails. */
async function expectRecovery(cluster, victim, mayChangeRows) {
  const missing = await soon(async () => {
    const { code } = await cluster.cli('check', '--group', 'sql', '--timeout', '3s');
    if (code === 1 && mayChangeRows) {
      const save = join(cluster.root, `${Date.now()}.backup`);
      console.log((await cluster.cli('repair', 'n1', '--from', 'n2', '--group', 'sql', '--save', save)).out);
    }
    expect(code, 'the check of sql').toBe(0);
    expect(await cluster.cli('check', '--timeout', '3s')).toMatchObject({ code: 0 });
    await cluster.expectHealth();
    return cluster.missingOn(victim);
  });
  expect(missing).toEqual({ keys: [], rows: [] });
}

describe.each([
  ['files', 'isolate'],
  ['level', 'stop'],
])('backend %s, with %s:', (backend, onGroupFailure) => {
  const cases = Object.keys(kinds[backend]).flatMap((kind) =>
    Object.keys(damages).flatMap((how) => ['stopped', 'running'].map((when) => [kind, how, when])),
  );

  it.for(cases)('%s %s while %s', async ([kind, how, when], context) => {
    const storage = { backend, segmentBytes: 16_384, scrubIntervalMs };
    const cluster = await clusterUnderLoad(context, { storage, onGroupFailure });
    // The first member is the one that could bootstrap a second cluster.
    const [victim, other] = cluster.members;
    const mayChangeRows = how === 'corrupted' && ['database', 'WAL'].includes(kind);
    await createFiles(cluster, victim, kind);
    if (when === 'running') {
      for (const group of ['default', 'sql']) await cluster.cli('transfer-leader', 'n1', '--group', group);
      damage(victim.options.directory, backend, kind, how);
      // The scrub and the checks for deleted files read the damage meanwhile.
      await sleep(how === 'deleted' ? 5000 : scrubIntervalMs + 1000);
      await expectRecovery(cluster, victim, mayChangeRows);
    }
    // Some files are read only at a start.
    await victim.kill();
    if (when === 'stopped') damage(victim.options.directory, backend, kind, how);
    victim.start();
    await expectRecovery(cluster, victim, mayChangeRows);
    expect(cluster.members.slice(1).map(({ exits }) => exits)).toEqual([0, 0]);
    await other.kill();
    await cluster.writes(5);
    expect(await soon(() => cluster.missingOn(victim))).toEqual({ keys: [], rows: [] });
  });
});

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { allocateMembers, eventually, KvCluster } from './kv-cluster.ts';
import { KvWriter } from './kv-writer.ts';

const KONTIKI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));
const FLAGS = ['--snapshot-entries', '40'];

let directory: string;
const running = new Set<KvCluster>();

beforeEach(() => {
  directory = temporaryFolder();
});
afterEach(async (context) => {
  for (const cluster of running) {
    await cluster.stop();
    if (context.task.result?.state === 'fail') console.error(cluster.output.join(''));
  }
  running.clear();
});

function track(cluster: KvCluster): KvCluster {
  running.add(cluster);
  return cluster;
}

async function kontiki(...args: string[]): Promise<{ code: number | null; out: string; err: string }> {
  const child = spawn(process.execPath, [KONTIKI, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  const [out, err]: [string[], string[]] = [[], []];
  child.stdout.on('data', (text: Buffer) => out.push(text.toString('utf8')));
  child.stderr.on('data', (text: Buffer) => err.push(text.toString('utf8')));
  await once(child, 'close');
  return { code: child.exitCode, out: out.join(''), err: err.join('') };
}

async function put(cluster: KvCluster, id: string, key: string, value: string): Promise<void> {
  const member = cluster.members.find((one) => one.id === id);
  const response = await fetch(`http://${member?.http}/keys/${key}`, { method: 'PUT', body: value });
  if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
}

async function saveBackup(cluster: KvCluster, id: string, path: string): Promise<void> {
  const member = cluster.members.find((one) => one.id === id);
  const response = await fetch(`http://${member?.http}/backup`);
  if (!response.ok || response.body === null) throw new Error(`${response.status} ${await response.text()}`);
  await pipeline(Readable.fromWeb(response.body as never), createWriteStream(path));
}

const memberFlags = (cluster: readonly { id: string; raft: string }[]): string[] =>
  cluster.flatMap(({ id, raft }) => ['--member', `${id}=${raft}`]);

// Each procedure is tested with one backend here. test/storage/offline covers the other backends.
describe('disaster recovery with real processes', () => {
  it('a backup taken under load restores to a consistent cluster that has all previously acknowledged writes', {
    timeout: 120_000,
  }, async () => {
    const backend = 'files';
    const old = track(await KvCluster.start(join(directory, 'old'), backend, FLAGS));
    const leader = await old.leader();
    // `first` is acknowledged before `second` is sent, so `first` always equals `second` or is one higher.
    let pairs = 0;
    let writing = true;
    const writer = (async () => {
      for (let n = 1; writing; n += 1) {
        await put(old, leader, 'first', `${n}`);
        await put(old, leader, 'second', `${n}`);
        pairs = n;
      }
    })();
    await eventually('pairs are written', 60_000, async () => (pairs > 60 ? true : null));
    const before = pairs;
    const file = join(directory, 'backup');
    await saveBackup(old, leader, file);
    // Request another backup right away, and disconnect in the middle of it.
    const http = old.members.find(({ id }) => id === leader)?.http;
    const controller = new AbortController();
    const response = await fetch(`http://${http}/backup`, { signal: controller.signal });
    controller.abort();
    await response.arrayBuffer().catch(() => {});
    await eventually('more pairs are written', 60_000, async () => (pairs > before + 60 ? true : null));
    const after = pairs;
    writing = false;
    await writer;

    const members = await allocateMembers(['m1', 'm2', 'm3']);
    const out = join(directory, 'new');
    const restored = await kontiki(
      'restore',
      file,
      '--out',
      out,
      ...memberFlags(members),
      '--backend',
      backend,
    );
    expect(restored).toMatchObject({ code: 0, err: '' });
    expect((await readdir(out)).sort()).toEqual(['m1', 'm2', 'm3']);
    // The old cluster is still running. The two clusters must stay separate.
    const fresh = track(KvCluster.startOn(out, backend, members, FLAGS));
    const newLeader = await fresh.leader();
    await put(fresh, newLeader, 'after', 'restore');
    for (const [id, values] of await fresh.agreedValues()) {
      const [first, second] = [Number(values.first), Number(values.second)];
      expect(second, `on ${id}`).toBeGreaterThanOrEqual(before);
      expect(first, `on ${id}`).toBeLessThanOrEqual(after + 1);
      expect([second, second + 1], `on ${id}, where second is ${second}`).toContain(first);
      expect(values.after).toBe('restore');
    }
    const [oldStatus, newStatus] = [await old.status(leader), await fresh.status(newLeader)];
    expect(oldStatus?.clusterId).toEqual(expect.any(String));
    expect(newStatus?.clusterId).not.toBe(oldStatus?.clusterId);
    expect(newStatus?.configuration.voters.map(({ id }) => id)).toEqual(['m1', 'm2', 'm3']);
    expect(restored.out).toContain(`Created cluster ${newStatus?.clusterId}`);

    const again = await kontiki('restore', file, '--out', out, ...memberFlags(members));
    expect(again.code).toBe(2);
    expect(again.err).toContain('is not empty');
  });

  it('recovering from one survivor of three keeps all its data, and the old replica cannot disrupt the new cluster', {
    timeout: 180_000,
  }, async () => {
    const backend = 'level';
    const old = track(await KvCluster.start(directory, backend, FLAGS));
    await old.leader();
    const writer = new KvWriter(old);
    const writes = writer.run();
    await eventually('writes', 60_000, async () => (writer.acknowledged.size > 100 ? true : null));
    writer.stop();
    await writes;
    // Wait until the survivor has every write. Recovery loses any entry that it has not received.
    await old.agreedValues();
    const whileRunning = await kontiki(
      'recover',
      join(directory, 'n3'),
      '--out',
      join(directory, 'new'),
      '--member',
      'n1=a:1',
    );
    expect(whileRunning.code).toBe(2);
    expect(whileRunning.err).toContain('is in use: a replica is running on it');

    for (const id of ['n1', 'n2', 'n3']) await old.kill(id);
    for (const id of ['n1', 'n2']) await rm(join(directory, id), { recursive: true });
    const survivor = join(directory, 'n3');
    const before = await filesOf(survivor);
    expect(before.size).toBeGreaterThan(0);
    const out = join(directory, 'new');
    const args = ['recover', survivor, '--out', out, ...memberFlags(old.members)];
    const dryRun = await kontiki(...args);
    expect(dryRun).toMatchObject({ code: 4, err: '' });
    expect(dryRun.out).toContain('Of the 3 voters in its configuration, 1 is among the undamaged survivors');
    const phrase = /--confirm (\S+)\n$/.exec(dryRun.out)?.[1] ?? '';
    expect(await kontiki(...args, '--confirm', 'lose-what-n3-lacks-00000000')).toMatchObject({ code: 4 });
    expect((await readdir(directory)).sort()).toEqual(['n3']);
    expect(await kontiki(...args, '--confirm', phrase)).toMatchObject({ code: 0, err: '' });
    expect(await filesOf(survivor)).toEqual(before);
    expect((await readdir(directory)).sort()).toEqual(['n3', 'new']);

    // Reuse the old members' addresses, so that the old replica can reach the new cluster.
    const fresh = track(KvCluster.startOn(out, backend, old.members, FLAGS));
    const leader = await fresh.leader();
    // Once this write is applied, all earlier entries are applied too.
    await put(fresh, leader, 'after', 'recovery');
    for (const [id, values] of await fresh.agreedValues()) {
      const lost = [...writer.acknowledged].filter(([key, value]) => values[key] !== value);
      expect(lost, `acknowledged writes lost on ${id}`).toEqual([]);
    }
    const settled = await eventually('the leader has published all HTTP addresses', 60_000, async () => {
      const status = await fresh.status(leader);
      const isDone = status?.configuration.voters.every(({ metadata }) => metadata?.http !== undefined);
      return isDone === true && status?.configuration.outgoing.length === 0 ? status : null;
    });
    await mkdir(out, { recursive: true });
    await rename(survivor, join(out, 'old-n3'));
    await fresh.startUnlisted('old-n3', 'n3', 'n1');
    const refusals = (): number =>
      fresh.output
        .join('')
        .split('\n')
        .filter((line) => line.startsWith('old-n3') && line.includes('belongs to cluster')).length;
    await eventually('the old member is refused', 60_000, async () => (refusals() > 0 ? true : null));
    // Apply load for several of the old replica's election timeouts. The leader, term and configuration must
    // not change.
    const laterWriter = new KvWriter(fresh);
    const laterWrites = laterWriter.run();
    await eventually('writes are acknowledged', 60_000, async () =>
      laterWriter.acknowledged.size > 300 ? true : null,
    );
    laterWriter.stop();
    await laterWrites;
    expect(laterWriter.attempted - laterWriter.acknowledged.size).toBeLessThan(3);
    const status = await fresh.status(leader);
    expect(status).toMatchObject({ role: 'leader', term: settled.term, clusterId: settled.clusterId });
    expect(status?.configuration).toEqual(settled.configuration);
    expect(status?.newcomers).toEqual([]);
  });
});

/** Returns the contents of every file under `folder` except the lock files, keyed by path. */
async function filesOf(folder: string): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile() && !path.startsWith(join(folder, 'lock')))
      found.set(path, await readFile(path, 'base64'));
  }
  return found;
}

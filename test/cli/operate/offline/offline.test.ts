import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { offlineCommand } from '../../../../cli/operate/offline/offline-command.ts';
import { GroupRegistry } from '../../../../src/host/group-registry.ts';
import { nodeDisk } from '../../../../src/platform/files/node-disk.ts';
import { fileStorage } from '../../../../src/storage/index.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import {
  backupOf,
  CLUSTER,
  logOf,
  openReplica,
  platformOn,
  writeReplica,
} from '../../../storage/offline/replicas.ts';
import { kontiki, runCli } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';

const platform = platformOn(nodeDisk());

function backupFile(): { folder: string; file: string } {
  const folder = temporaryFolder();
  const file = join(folder, 'monday.backup');
  writeFileSync(file, backupOf('the state'), { mode: 0o400 });
  return { folder, file };
}

const two = ['--member', 'm1=10.0.0.1:7001', '--member', 'm2=[::1]:7001'];

/** Creates the directory of the host m1, with the group `users`. */
async function createHostDirectory(directory: string): Promise<void> {
  const instance = await fileStorage({ directory }).open({ id: 'm1', isShared: true });
  const users = { group: 'users', log: 'users', use: 'live', incarnation: null, clusterId: CLUSTER } as const;
  await (await GroupRegistry.open(instance)).append([users]);
  await instance.close();
}

describe('kontiki restore', () => {
  it('creates the member directories, and prints them with instructions for starting', async () => {
    const { folder, file } = backupFile();
    const out = join(folder, 'new');
    const machine = testMachine();
    const { code, out: printed, err } = await runCli(['restore', file, '--out', out, ...two], machine);
    expect({ code, err }).toEqual({ code: 0, err: '' });
    const { identity, content } = await openReplica(platform, join(out, 'm2'), { id: 'm2' });
    expect(content).toBe('the state');
    expect(printed).toContain(`Restored the state after entry 42 (term 7) of cluster ${CLUSTER}, 9 bytes.`);
    expect(printed).toContain(`Created cluster ${identity.clusterId}.`);
    expect(printed).toContain(`m2  at [::1]:7001     ${out}/m2  (incarnation ${identity.incarnation})`);
    expect(printed).toContain("fileStorage({ directory, backend: 'files' })");
    expect(machine.listening()).toBe(false);
  });

  it('prints the new cluster as JSON, as do recover and adopt', async () => {
    const { folder, file } = backupFile();
    const json = async (...args: string[]) => JSON.parse((await kontiki(...args, '--json')).out);
    const restored = await json('restore', file, '--out', join(folder, 'new'), ...two);
    expect(restored).toMatchObject({ members: [{ id: 'm1' }, { id: 'm2' }], backup: { index: 42 } });
    const recover = ['recover', join(folder, 'new', 'm1'), '--out', join(folder, 'next'), ...two];
    const { phrase, cluster } = await json(...recover);
    expect(cluster).toBeNull();
    const { clusterId } = (await json(...recover, '--confirm', phrase)).cluster;
    const host = join(folder, 'host');
    await createHostDirectory(host);
    expect(await json('adopt', join(folder, 'next', 'm1'), '--into', host)).toEqual({
      group: 'default',
      id: 'm1',
      clusterId,
      hasReplaced: false,
    });
  });

  it('accepts the storage backend and the number of storage shards for the new members', async () => {
    const { folder, file } = backupFile();
    const out = join(folder, 'new');
    const settings = ['--backend', 'level', '--shards', '4'];
    const { code, out: printed } = await kontiki('restore', file, '--out', out, ...two, ...settings);
    expect(code).toBe(0);
    expect(printed).toContain("fileStorage({ directory, backend: 'level', shards: 4 })");
    expect(
      (await openReplica(platform, join(out, 'm1'), { id: 'm1', backend: 'level', shards: 4 })).content,
    ).toBe('the state');
  });

  it('reports all invalid arguments together, and creates nothing', async () => {
    const { folder, file } = backupFile();
    const invalid = ['--member', 'm1', '--member', 'm2=nowhere', '--member', 'm3=a:0', '--shards', 'x'];
    const out = join(folder, 'new');
    const { code, err } = await kontiki('restore', file, '--out', out, ...invalid, '--backend', 'rocks');
    expect(code).toBe(2);
    for (const problem of [
      '--member: found "m1", expected <id>=<host:port>',
      '--member m2: "nowhere" is not an address',
      '--member m3: port 0 is not reachable by other members',
      '--backend: found "rocks", expected files or level',
      '--shards: found "x", expected 1 to 64',
      'Nothing was created. See `kontiki restore --help` for usage.',
    ])
      expect(err).toContain(problem);
    expect(readdirSync(folder)).toEqual(['monday.backup']);
  });

  it.each([
    [['restore', '--out', 'o', ...two], "missing required argument 'backup'"],
    [['restore', 'b'], "required option '--out <dir>' not specified"],
    [['restore', 'b', '--out', 'o'], "required option '--member <id=host:port>' not specified"],
    [['restore', 'b', 'c', '--out', 'o', ...two], 'too many arguments'],
    [['restore', 'none', '--out', 'o', ...two], 'none: there is no such file'],
    [['recover', '--out', 'o', ...two], "missing required argument 'directories'"],
    [['recover', 'none', '--out', 'o', ...two], "none is not a replica's directory"],
    [['recover', 'none', '--out', 'o', '--member', 'x'], 'expected <id>=<host:port>'],
    [['recover', 'none', '--out', 'o', '--force', ...two], "unknown option '--force'"],
  ])('%j is refused with exit code 2', async (args, message) => {
    const { code, out, err } = await kontiki(...args);
    expect(code).toBe(2);
    expect(out).toBe('');
    expect(err).toContain(message);
  });

  it('refuses an output directory that is not empty', async () => {
    const { folder, file } = backupFile();
    mkdirSync(join(folder, 'new'));
    writeFileSync(join(folder, 'new', 'precious'), '');
    const { code, err } = await kontiki('restore', file, '--out', join(folder, 'new'), ...two);
    expect(code).toBe(2);
    expect(err).toContain('already exists and is not empty (precious)');
    expect(readdirSync(folder).sort()).toEqual(['monday.backup', 'new']);
  });

  it.each(['restore', 'recover', 'adopt'])('the help of %s shows usage and exit codes', async (command) => {
    const { code, out } = await kontiki(command, '--help');
    expect(code).toBe(0);
    expect(out).toContain('0    done\n  2    refused\n  3    disk error');
    expect(out).toContain(`kontiki ${command} `);
  });
});

describe('kontiki adopt', () => {
  it('adds a restored group to a directory with other groups, and inspect lists each log with its group', async () => {
    const folder = temporaryFolder();
    const [file, data, made] = ['orders.backup', 'data', 'new'].map((name) => join(folder, name)) as [
      string,
      string,
      string,
    ];
    writeFileSync(file, backupOf('the state', { group: 'orders' }));
    for (const group of ['users', 'orders']) {
      await writeReplica(platform, data, { id: 'm1', group, entries: logOf([1, 1]) });
    }
    await kontiki('restore', file, '--out', made, ...two);
    const args = ['adopt', join(made, 'm1'), '--into', data];
    expect((await kontiki(...args)).err).toContain('is not a RaftHost directory');
    await createHostDirectory(data);
    const refused = await kontiki(...args);
    expect(refused.code).toBe(2);
    expect(refused.err).toContain('already holds group orders');
    const other = await kontiki('adopt', join(made, 'm2'), '--into', data);
    expect(other.err).toContain('is for member m2, but');

    const { code, out, err } = await kontiki(...args, '--replace');
    expect({ code, err }).toEqual({ code: 0, err: '' });
    expect(out).toContain('now holds group orders of cluster');
    expect(readdirSync(made)).toEqual(['m2']);
    const { out: all } = await kontiki('inspect', data);
    expect(all).toContain('group users (storage shard 0): clean');
    expect(all).toMatch(/group orders, in log orders\.[0-9a-f]{16} \(storage shard 0\): clean/);
    expect(all).toContain('log orders (storage shard 0): leftover of the removed group orders');
    const { out: one } = await kontiki('inspect', data, '--group', 'users');
    expect(one).toContain('group users');
    expect(one).not.toContain('orders');
    const entries = await kontiki('inspect', data, '--entries', '43..43', '--group', 'orders');
    expect(entries.out).toContain('the log ends at 42');
    expect((await kontiki('verify', data)).out).toMatch(/clean \(2 groups, /);
  });
});

describe('kontiki recover', () => {
  /** Creates the directories of n1 and n2, whose logs diverge, and a damaged directory of n3. */
  async function survivors(): Promise<{ folder: string; args: string[] }> {
    const folder = temporaryFolder();
    const of = (id: string): string => join(folder, id);
    await writeReplica(platform, of('n1'), { id: 'n1', entries: logOf([1, 1, 2, 2]) });
    const snapshot = { index: 2, term: 1, content: 'the state at 2', floor: false };
    await writeReplica(platform, of('n2'), { id: 'n2', entries: logOf([1, 1, 2, 3, 3]), term: 4, snapshot });
    await writeReplica(platform, of('n3'), { id: 'n3', entries: logOf([1, 1]) });
    writeFileSync(join(of('n3'), 'floor-default'), 'nothing');
    return { folder, args: ['recover', of('n1'), of('n2'), of('n3'), '--out', of('new'), ...two] };
  }

  it('prints what may be lost and exits with 4 until `--confirm` gives the printed phrase, then creates the new cluster', async () => {
    const { folder, args } = await survivors();
    const report = await kontiki(...args);
    expect({ code: report.code, err: report.err }).toEqual({ code: 4, err: '' });
    expect(readdirSync(folder).sort()).toEqual(['n1', 'n2', 'n3']);
    for (const line of [
      `Recovery of cluster ${CLUSTER}, group default.`,
      `${join(folder, 'n2')}: n2, incarnation `,
      'term 4, voted for n2; log from 1 to 5, last entry in term 3',
      'snapshot at entry 2 (term 1), 14 bytes',
      `damaged, so not used: ${join(folder, 'n3')}: shard 0, group default: the floor file is damaged`,
      `${join(folder, 'n2')} is chosen. Its log reaches the index of every snapshot found`,
      '5 in term 3, is the most up to date',
      'It does not hold everything that the others hold; see below.',
      'compare 5 with the highest raft_commit_index',
      `- Entries 4 to 4 (the last in term 2) of ${join(folder, 'n1')}. The chosen log has different entries`,
      `recover from ${join(folder, 'n1')} alone`,
      `- Entries that only ${join(folder, 'n3')} holds, because it is damaged. Keep that directory.`,
      '- 3 entries after entry 2, up to 5.',
      'OutcomeUnknown may be applied.',
      'Nothing was changed.',
    ])
      expect(report.out).toContain(line);
    const phrase = /--confirm (\S+)\n$/.exec(report.out)?.[1] ?? '';

    const invalid = await kontiki(...args, '--confirm', 'yes');
    expect(invalid.code).toBe(4);
    expect(invalid.out).toContain(
      '--confirm yes does not match the confirmation phrase of this report. Nothing was changed.',
    );
    expect(readdirSync(folder).sort()).toEqual(['n1', 'n2', 'n3']);

    const done = await kontiki(...args, '--confirm', phrase);
    expect({ code: done.code, err: done.err }).toEqual({ code: 0, err: '' });
    const found = await openReplica(platform, join(folder, 'new', 'm1'), { id: 'm1' });
    expect(found).toMatchObject({ content: 'the state at 2', recovered: { lastIndex: 5 } });
    expect(done.out).toContain(`Created cluster ${found.identity.clusterId}.`);
    expect(done.out).toContain('What may be lost');
  });

  it('refuses a directory that a running replica uses', async () => {
    const { folder, args } = await survivors();
    const instance = await fileStorage({ directory: join(folder, 'n2') }).open({ id: 'n2' });
    try {
      const { code, err } = await kontiki(...args);
      expect(code).toBe(2);
      expect(err).toContain(`${join(folder, 'n2')} is in use: a replica is running on it`);
    } finally {
      await instance.close();
    }
  });
});

describe('a command that creates directories', () => {
  it('exits with 130 on Ctrl-C, and removes its signal listener', async () => {
    const machine = testMachine();
    const code = await offlineCommand('restore', machine, async (signal) => {
      machine.interrupt();
      signal.throwIfAborted();
      return 0;
    });
    expect(code).toBe(130);
    expect(machine.errors.join('')).toBe('Interrupted. Nothing was created.\n');
    expect(machine.listening()).toBe(false);
  });

  it('exits with 3 when the disk fails', async () => {
    const machine = testMachine();
    const code = await offlineCommand('restore', machine, async () => {
      throw Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' });
    });
    expect(code).toBe(3);
    expect(machine.errors.join('')).toContain('no space left on device');
  });
});

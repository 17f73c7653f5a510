import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { crc32 } from '../../../src/platform/bytes/checksum.ts';
import { RecoveryRefused } from '../../../src/storage/errors.ts';
import { type RestoreOptions, restoreBackup } from '../../../src/storage-api/index.ts';
import { crashAtEveryEvent, Machine } from '../disk/machine.ts';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { backupOf, CLUSTER, openReplica, platformOn } from './replicas.ts';

const members = ['m1', 'm2', 'm3'].map((id) => ({ id, address: `${id}:7001` }));
const STATE = `the state${'.'.repeat(200)}`;

async function diskWith(backup: Buffer): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/data');
  disk.files.set('/data/backup', backup);
  return disk;
}

const restore = (disk: MemoryDisk, options: Partial<RestoreOptions> = {}) =>
  restoreBackup({
    backup: '/data/backup',
    out: '/data/new',
    members,
    platform: platformOn(disk),
    ...options,
  });

/** Lists the names in `/data` other than the backup file. */
const leftOn = async (disk: MemoryDisk): Promise<string[]> =>
  (await disk.list('/data')).filter((name) => name !== 'backup');

describe('a cluster restored from a backup', () => {
  it('starts every member with only the snapshot, under a new cluster id and new incarnation ids', async () => {
    const disk = await diskWith(backupOf(STATE));
    const before = Buffer.from(disk.files.get('/data/backup') ?? []);
    const cluster = await restore(disk, { out: '/data/new/' });
    expect(await leftOn(disk)).toEqual(['new']);
    expect(await disk.list('/data/new')).toEqual(['m1', 'm2', 'm3']);
    expect(disk.files.get('/data/backup')).toEqual(before);
    expect(cluster.clusterId).toMatch(/^[0-9a-f]{16}$/);
    expect(cluster.clusterId).not.toBe(CLUSTER);
    expect(cluster.last).toEqual({ index: 42, term: 7 });
    const { configuration } = cluster;
    expect(configuration).toMatchObject({ id: '42.7', outgoing: [], learners: [], retired: [] });
    expect(configuration.voters.map(({ id, address }) => ({ id, address }))).toEqual(members);
    expect(new Set(configuration.voters.map(({ incarnation }) => incarnation)).size).toBe(3);
    for (const { id, incarnation } of configuration.voters) {
      const found = await openReplica(platformOn(disk), `/data/new/${id}`, { id });
      expect(found.identity).toEqual({ id, incarnation, boot: 2, clusterId: cluster.clusterId });
      expect(found.content).toBe(STATE);
      expect(found.snapshot).toMatchObject({ index: 42, term: 7, configuration });
      expect(found.recovered).toEqual({
        hardState: { term: 8, votedFor: null },
        floor: { index: 42, term: 7, configuration },
        lastIndex: 42,
        runs: [],
        configurations: [],
        damage: null,
      });
    }
  });

  it('can have an empty snapshot and a non-default group name, and be written to an existing empty folder with several storage shards', async () => {
    const disk = await diskWith(backupOf('', { group: 'orders' }));
    await disk.makeDirectory('/data/new');
    const cluster = await restore(disk, { shards: 3 });
    expect(cluster.group).toBe('orders');
    const as = { id: 'm2', shards: 3, group: 'orders' };
    expect((await openReplica(platformOn(disk), '/data/new/m2', as)).content).toBe('');
  });

  it('gets a different cluster id and different incarnation ids each time the same backup is restored', async () => {
    const disk = await diskWith(backupOf(STATE));
    const [one, two] = [await restore(disk), await restore(disk, { out: '/data/other' })];
    expect(one.clusterId).not.toBe(two.clusterId);
    expect(one.members.map(({ incarnation }) => incarnation)).not.toEqual(
      two.members.map(({ incarnation }) => incarnation),
    );
  });
});

describe('an invalid backup file', () => {
  const backup = backupOf(STATE);

  it('is refused if truncated at any length, and nothing is created', async () => {
    const reasons = new Set<string>();
    for (let length = 0; length < backup.length; length += 1) {
      const disk = await diskWith(backup.subarray(0, length));
      const refusal = await restore(disk).catch((error: unknown) => error);
      expect(refusal, `${length} bytes`).toBeInstanceOf(RecoveryRefused);
      reasons.add((refusal as RecoveryRefused).reason);
      expect(await leftOn(disk)).toEqual([]);
    }
    expect([...reasons].sort()).toEqual(['damaged', 'not-a-backup']);
  });

  it('is refused if a bit of any byte is flipped, and nothing is created', async () => {
    const reasons = new Map<string, number>();
    for (let at = 0; at < backup.length; at += 1) {
      const changed = Buffer.from(backup);
      changed.writeUInt8(changed.readUInt8(at) ^ (1 << (at % 8)), at);
      const disk = await diskWith(changed);
      const refusal = await restore(disk).catch((error: unknown) => error);
      expect(refusal, `byte ${at}`).toBeInstanceOf(RecoveryRefused);
      const { reason } = refusal as RecoveryRefused;
      reasons.set(reason, (reasons.get(reason) ?? 0) + 1);
      expect(await leftOn(disk)).toEqual([]);
    }
    // A flip in the 16 magic bytes gives `not-a-backup`, and a flip anywhere else gives `damaged`.
    expect(Object.fromEntries(reasons)).toEqual({ 'not-a-backup': 16, damaged: backup.length - 16 });
  });

  it.each([
    [
      'has trailing data',
      Buffer.concat([backup, Buffer.from('x')]),
      'damaged',
      'has extra data after its end',
    ],
    [
      'is some other kind of file',
      Buffer.from('#!/bin/sh\nexit 0\n'),
      'not-a-backup',
      'does not start with the backup signature',
    ],
    ['is compressed', gzipSync(backup), 'not-a-backup', 'is compressed with gzip: decompress it'],
    ['starts as zstd does', Buffer.from('28b52ffd0458', 'hex'), 'not-a-backup', 'compressed with zstd'],
    ['is empty', Buffer.alloc(0), 'not-a-backup', 'does not start with the backup signature'],
  ])('is refused if it %s', async (_what, bytes, reason, message) => {
    const refused = restore(await diskWith(bytes));
    await expect(refused).rejects.toMatchObject({ code: 'KONTIKI_RECOVERY_REFUSED', reason });
    await expect(refused).rejects.toThrow(message);
  });

  it('with a newer format version is refused as `other-version`', async () => {
    const later = withVersion(backup, 3);
    const refused = restore(await diskWith(later));
    await expect(refused).rejects.toMatchObject({ reason: 'other-version' });
    await expect(refused).rejects.toThrow('format 3');
  });

  it('whose content does not match the digest in its header is refused, despite a valid checksum', async () => {
    const disk = await diskWith(backupOf(STATE, { digest: '0'.repeat(64) }));
    await expect(restore(disk)).rejects.toMatchObject({ code: 'KONTIKI_SNAPSHOT_MISMATCH' });
    expect(await leftOn(disk)).toEqual([]);
  });

  it.each([
    { clusterId: 'x' },
    { group: '../up' },
    { index: 0 },
    { term: -1 },
    { size: 1.5 },
    { digest: 'abc' },
  ])('whose header contains %o is refused, despite a valid checksum', async (of) => {
    await expect(restore(await diskWith(backupOf('', of)))).rejects.toMatchObject({ reason: 'damaged' });
  });

  it('that does not exist is refused as `unreadable`', async () => {
    const refused = restore(await diskWith(backup), { backup: '/data/none' });
    await expect(refused).rejects.toMatchObject({ reason: 'unreadable' });
    await expect(refused).rejects.toThrow('/data/none: there is no such file');
  });
});

describe('restoring a backup with invalid options', () => {
  const backup = backupOf(STATE);

  it.each([
    [[], 'expected at least one'],
    [[...members, { id: 'm1', address: 'x:1' }], 'members[3].id: m1 is listed twice'],
    [[...members, { id: 'm4', address: 'm1:7001' }], 'members[3].address: m1:7001 is listed twice'],
    [[{ id: '../up', address: 'x:1' }], '"../up" is not a valid id'],
    [[{ id: '..', address: 'x:1' }], '".." is not a valid id'],
    [[{ id: 'm1', address: '' }], 'members[0].address: expected the address'],
  ])('is refused with a message naming the problem: members %j', async (wrong, message) => {
    const refused = restore(await diskWith(backup), { members: wrong });
    await expect(refused).rejects.toMatchObject({ reason: 'wrong-options' });
    await expect(refused).rejects.toThrow(message);
  });

  it.each([0, 65, 1.5])('is refused for an invalid number of storage shards: %d', async (shards) => {
    await expect(restore(await diskWith(backup), { shards })).rejects.toThrow('shards: found');
  });

  it('is refused, changing nothing, if the output folder is not empty, is a file or has no parent', async () => {
    const disk = await diskWith(backup);
    await restore(disk);
    const before = new MemoryDisk(disk).files;
    await expect(restore(disk)).rejects.toMatchObject({ reason: 'target-exists' });
    await expect(restore(disk, { out: '/data/backup' })).rejects.toThrow('is a file');
    for (const out of ['/none/new', '/data/backup/new']) {
      await expect(restore(disk, { out })).rejects.toThrow(
        /out: the folder .* does not exist; create it first/,
      );
    }
    expect(disk.files).toEqual(before);
  });

  it('is refused if an earlier restore was killed and left its `.partial` folder, which is not deleted', async () => {
    const disk = await diskWith(backup);
    await disk.makeDirectory('/data/new.partial/result');
    await expect(restore(disk)).rejects.toThrow('/data/new.partial already exists and is not empty');
    expect(await leftOn(disk)).toEqual(['new.partial']);
  });
});

describe('an output folder with a .gitignore', () => {
  const [FILE, TEXT] = ['/data/new/.gitignore', Buffer.from('*.log\n')];

  async function diskWithIgnoreFile(): Promise<MemoryDisk> {
    const disk = await diskWith(backupOf(STATE));
    await disk.makeDirectory('/data/new');
    disk.files.set(FILE, TEXT);
    return disk;
  }

  it('counts as empty only without other files, and keeps the .gitignore', async () => {
    const disk = await diskWithIgnoreFile();
    await restore(disk);
    expect(await disk.list('/data/new')).toEqual(['.gitignore', 'm1', 'm2', 'm3']);
    expect(disk.files.get(FILE)).toEqual(TEXT);
    await expect(restore(disk)).rejects.toThrow('is not empty (m1, m2, m3)');
  });

  it('is unchanged after a restore in which any one disk operation fails', async () => {
    const healthy = await diskWithIgnoreFile();
    await restore(healthy);
    for (let change = 1; change <= healthy.changes; change += 1) {
      const disk = await diskWithIgnoreFile();
      disk.failAt(change, 'EIO');
      const made = await restore(disk).then(
        () => ['m1', 'm2', 'm3'],
        () => [],
      );
      expect(await disk.list('/data/new'), `change ${change}`).toEqual(['.gitignore', ...made]);
      expect(disk.files.get(FILE)).toEqual(TEXT);
    }
  });
});

describe('an interrupted restore of a backup', () => {
  it.each(['ENOSPC', 'EIO'])(
    'leaves nothing behind when any one disk operation fails with %s',
    async (code) => {
      const healthy = await diskWith(backupOf(STATE));
      await restore(healthy);
      const { changes } = healthy;
      let failed = 0;
      for (let change = 1; change <= changes; change += 1) {
        const disk = await diskWith(backupOf(STATE));
        disk.failAt(change, code);
        const ended = await restore(disk).then(
          () => 'made',
          (error: unknown) => error,
        );
        if (ended === 'made') {
          // The restore succeeded, because only the cleanup of temporary files failed.
          expect((await openReplica(platformOn(disk), '/data/new/m3', { id: 'm3' })).content).toBe(STATE);
          expect(await disk.list('/data/new')).toEqual(['m1', 'm2', 'm3']);
          continue;
        }
        failed += 1;
        expect(ended, `change ${change}`).toBeInstanceOf(Error);
        expect(await leftOn(disk), `change ${change}`).toEqual([]);
      }
      expect(failed).toBeGreaterThan(50);
      expect(changes - failed).toBeLessThan(10);
    },
  );

  it('leaves nothing behind when its signal is aborted', async () => {
    const healthy = await diskWith(backupOf(STATE));
    await restore(healthy);
    let ended = 0;
    for (let change = 1; change < healthy.changes; change += 5) {
      const disk = await diskWith(backupOf(STATE));
      const controller = new AbortController();
      const open = disk.open.bind(disk);
      disk.open = async (path, options) => {
        if (disk.changes >= change) controller.abort(new Error('enough'));
        return open(path, options);
      };
      const restoring = restore(disk, { signal: controller.signal }).then(
        () => 'made',
        (error: unknown) => (error as Error).message,
      );
      expect(await restoring).toBe(controller.signal.aborted ? 'enough' : 'made');
      expect(await leftOn(disk)).toEqual(controller.signal.aborted ? [] : ['new']);
      if (controller.signal.aborted) ended += 1;
    }
    expect(ended).toBeGreaterThan(15);
  });

  it('leaves either all member directories or only a `.partial` folder after a crash', async () => {
    const seen = new Map<string, number>();
    const two = members.slice(0, 2);
    const stops = await crashAtEveryEvent(async (events) => {
      const machine = new Machine({ seed: 1000 + events, backend: 'files' });
      const power = events % 3 > 0;
      await machine.runProcess(
        async (_storage, disk) => {
          await disk.makeDirectory('/data');
          const file = await disk.open('/data/backup', { create: true });
          await file.append(backupOf(STATE));
          await file.sync();
          for (const folder of ['/', '/data']) await disk.syncDirectory(folder);
        },
        { power },
      );
      const ended = await machine.runProcess(
        async (_storage, _disk, platform) => {
          await restoreBackup({ backup: '/data/backup', out: '/data/new', members: two, platform });
        },
        { events, power },
      );
      await machine.runProcess(
        async (_storage, disk, platform) => {
          const left = (await disk.list('/data')).filter((name) => name !== 'backup');
          seen.set(left.join(), (seen.get(left.join()) ?? 0) + 1);
          if (!left.includes('new')) {
            if (ended) throw new Error('the restore succeeded, but its output is missing');
            return;
          }
          const clusters = new Set<string | null>();
          for (const { id } of two) {
            const found = await openReplica(platform, `/data/new/${id}`, { id });
            if (found.content !== STATE) throw new Error(`${id} holds ${found.content}`);
            const { floor, hardState } = found.recovered;
            if (floor.index !== 42 || hardState.term !== 8) throw new Error(`${id} begins at ${floor.index}`);
            clusters.add(found.identity.clusterId);
          }
          if (clusters.size !== 1 || clusters.has(null))
            throw new Error('the members do not share one cluster id');
        },
        { power: true },
      );
      return ended;
    });
    expect(stops).toBeGreaterThan(100);
    expect(seen.get('new')).toBeGreaterThan(1);
    expect(seen.get('new.partial')).toBeGreaterThan(50);
  });
});

/** Returns the backup with a different format version and a matching head checksum. */
function withVersion(backup: Buffer, version: number): Buffer {
  const changed = Buffer.from(backup);
  changed.writeUInt32LE(version, 16);
  changed.writeUInt32LE(0, 24);
  return sealed(changed);
}

function sealed(backup: Buffer): Buffer {
  const length = backup.readUInt32LE(20);
  const crc = crc32(backup.subarray(28, 28 + length), crc32(backup.subarray(0, 24)));
  backup.writeUInt32LE(crc, 24);
  return backup;
}

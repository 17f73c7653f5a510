import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { streamServiceBackup } from '../../../src/service/backup/backup-stream.ts';
import { restoreService } from '../../../src/service/backup/restore-service.ts';
import type { ServiceBackupHeader } from '../../../src/storage/backup-format.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { type BackupPart, openBackup, readLayout } from '../../../src/storage/offline/backup-file.ts';
import { restoreBackup } from '../../../src/storage-api/index.ts';
import { kontiki } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { commandsFor, GOLDEN } from './support.ts';

const real = nodeStoragePlatform();
const golden = readFileSync(GOLDEN);
const opened = await openBackup(real.disk, GOLDEN);
const { parts, service } = await readLayout(opened, GOLDEN).finally(() => opened.close());
const header = service as ServiceBackupHeader;
const members = [{ id: 'a', address: '127.0.0.1:7001' }];

async function* backupOf(group: string): AsyncGenerator<Uint8Array> {
  const { start, contentAt, end } = parts.find((part) => part.header.group === group) as BackupPart;
  yield golden.subarray(start, contentAt);
  yield golden.subarray(contentAt, end + 32);
}

function restoreAt(now: number, options: { tokenFloor?: number; backups?: string[]; out?: string } = {}) {
  const platform = { ...real, clock: { ...real.clock, wall: () => now } };
  return restoreService({
    backups: [GOLDEN],
    out: join(temporaryFolder(), 'data'),
    members,
    platform,
    waitForLeases: false,
    ...options,
  });
}

it('the golden backup is written byte for byte, with coordination first however the groups are listed', async () => {
  const groups = header.groups.toReversed();
  expect((await buffer(streamServiceBackup({ ...header, groups }, backupOf))).equals(golden)).toBe(true);
  expect(parts.map((part) => part.header.group)).toEqual(['default', 'machine', 'sql']);
});

it('a backup fails if a group belongs to another cluster than at its start', async () => {
  const groups = header.groups.map((one) =>
    one.group === 'sql' ? { ...one, clusterId: '0'.repeat(16) } : one,
  );
  await expect(buffer(streamServiceBackup({ ...header, groups }, backupOf))).rejects.toThrow('was replaced');
});

it('a cut or a flipped bit in any part is reported as damage, and nothing is restored', async () => {
  const folder = temporaryFolder();
  const path = join(folder, 'backup');
  const offsets = [40, ...parts.flatMap(({ start, contentAt, end }) => [start, contentAt - 1, end - 1, end])];
  const variants = offsets.flatMap((at) => [
    golden.subarray(0, at),
    golden.with(at, (golden[at] as number) ^ 1),
  ]);
  for (const bytes of [...variants, Buffer.concat([golden, Buffer.of(0)])]) {
    writeFileSync(path, bytes);
    expect((await kontiki('verify', path)).code).toBe(1);
    await expect(
      restoreAt(header.takenAt, { backups: [path], out: join(folder, 'data') }),
    ).rejects.toMatchObject({ reason: 'damaged' });
  }
  expect(readdirSync(folder)).toEqual(['backup']);
});

it('the floor is the date in microseconds, and a clock that is evidently wrong needs an override', async () => {
  const { takenAt } = header;
  expect((await restoreAt(takenAt + 7)).tokenFloor).toBe((takenAt + 7) * 1000);
  await expect(restoreAt(takenAt - 1)).rejects.toThrow('Correct the clock, or pass --token-floor');
  await expect(restoreAt(Date.UTC(2113, 0))).rejects.toThrow('or pass --token-floor');
  expect((await restoreAt(0, { tokenFloor: 2 })).tokenFloor).toBe(2);
  for (const tokenFloor of [1, 2 ** 52])
    await expect(restoreAt(0, { tokenFloor })).rejects.toThrow('expected 2 to');
});

it('backups of single groups restore together, but not without coordination or twice', async () => {
  const folder = temporaryFolder();
  for (const group of ['default', 'sql']) writeFileSync(join(folder, group), await buffer(backupOf(group)));
  const restore = (...groups: string[]) =>
    restoreAt(header.takenAt, { backups: groups.map((group) => join(folder, group)) });
  expect((await restore('sql', 'default')).groups).toMatchObject([{ group: 'default' }, { group: 'sql' }]);
  await expect(restore('sql')).rejects.toThrow('expected one of the group default');
  await expect(restore('default', 'sql', 'sql')).rejects.toThrow('expected one of the group default');
  await expect(restoreBackup({ backup: GOLDEN, out: join(folder, 'data'), members })).rejects.toMatchObject({
    reason: 'several-groups',
  });
});

it('a wrong path for restore or recover is named, with what to do', async () => {
  const folder = temporaryFolder();
  const offline = commandsFor(['a=127.0.0.1:7001']);
  const errorOf = async (command: string, path: string, ...flags: string[]): Promise<string> => {
    const { code, err } = await offline(command, join(folder, path), '--out', join(folder, 'out'), ...flags);
    expect(code).toBe(2);
    return err;
  };
  await restoreAt(0, { out: join(folder, 'left'), tokenFloor: 2 });
  expect(await errorOf('recover', 'lfet')).toContain("lfet is not a replica's directory");
  expect(await errorOf('recover', 'left')).toContain("left is not a replica's directory");
  expect(await errorOf('recover', 'left/a/raft', '--member', 'a=127.0.0.1:7001')).toContain('pass --service');
  if (process.platform !== 'win32') expect(await errorOf('restore', 'left/a')).toContain('kontiki recover');
});

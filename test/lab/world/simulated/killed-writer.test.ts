import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { connectSqlite } from '../../../../bench/support/sqlite-driver.ts';
import { onDisk } from '../../../../lab/worlds/world/simulated/service/driver-on-disk.ts';
import { SqlFiles } from '../../../../lab/worlds/world/simulated/service/sql-files.ts';
import { SqlVolume } from '../../../../lab/worlds/world/simulated/service/sql-volume.ts';
import { Deployments, FIRST, step } from '../../../sqlite/migrations/deployments.ts';
import { temporaryFolder } from '../../../support/folders.ts';

it('the connection of a process that is killed during a scan blocks no checkpoint', () => {
  const volume = new SqlVolume(temporaryFolder());
  const path = join(volume.directory, 'state.db');
  const writer = connectSqlite(path);
  onTestFinished(() => writer.close());
  const isBlocked = () => Number(writer.prepare('PRAGMA wal_checkpoint(TRUNCATE)').get().busy) === 1;
  writer.exec('PRAGMA busy_timeout = 0; PRAGMA journal_mode = WAL; CREATE TABLE t AS VALUES (1), (2)');
  const reader = onDisk(connectSqlite(path), path, { volume, device: null, onViolation: expect.fail });
  reader.exec('PRAGMA query_only = ON');
  reader.prepare('SELECT * FROM t').iterate().next();
  expect(isBlocked()).toBe(true);
  reader.close();
  expect(isBlocked()).toBe(false);
});

it('a power cut before the directory exists closes the connections, and leaves no directory', () => {
  const volume = new SqlVolume(join(temporaryFolder(), 'current'));
  const close = vi.fn();
  volume.preserveDuring(close);
  expect(close).toHaveBeenCalledOnce();
  expect(existsSync(volume.directory)).toBe(false);
});

it("a power cut leaves no index of the WAL, although the driver has kept a dead writer's connection", () => {
  const files = new SqlFiles();
  onTestFinished(() => files.delete());
  mkdirSync(files.directory);
  const path = join(files.directory, 'state.db');
  const kept = connectSqlite(path);
  onTestFinished(() => kept.close());
  kept.exec('PRAGMA journal_mode = WAL; CREATE TABLE t AS VALUES (1)');
  expect(existsSync(`${path}-shm`)).toBe(true);
  files.onKilled(true);
  // That index would describe the frames that the power cut has lost, and the database would look damaged.
  expect([existsSync(`${path}-wal`), existsSync(`${path}-shm`)]).toEqual([true, false]);
});

it.each([400, 1200])(
  'a writer that is killed %i µs into an install does not keep the staged database locked',
  (delayUs) =>
    Deployments.play(async (cluster) => {
      await cluster.deploy([FIRST]);
      await cluster.lead('n3');
      await cluster.client().execute(step('kept'));
      await cluster.leader.snapshot();
      await cluster.leader.close();
      const { files } = cluster.disks.get('n3');
      files.delete();
      const sleepUs = (us) => new Promise((resolve) => cluster.thread.schedule(us, 'test', 'input', resolve));
      const restarted = cluster.restart('n3', [FIRST]);
      while (files.sizeOf('staged.db-shm') === 0) await sleepUs(20);
      await sleepUs(delayUs);
      files.writer.kill();
      await restarted;
      await cluster.sleep(5000);
      await cluster.lead('n3');
      expect(await cluster.runs()).toEqual(['kept']);
    }),
);

import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { connectSqlite } from '../../../../bench/support/sqlite-driver.ts';
import { onDisk } from '../../../../lab/world/simulated/service/driver-on-disk.ts';
import { SqlVolume } from '../../../../lab/world/simulated/service/sql-volume.ts';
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

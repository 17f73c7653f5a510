import { expect, it, onTestFinished, vi } from 'vitest';
import { DiskBudget } from '../../../../src/sqlite/replica/disk-budget.ts';
import { sqlCluster, valuesOf } from '../sql-cluster.ts';

it('a trial is stopped while it runs once the disk has too little free space', async () => {
  const { client } = await sqlCluster({ migrations: ['CREATE TABLE t (n)'] });
  const db = client();
  await db.execute('INSERT INTO t VALUES (1)');
  // A floor above any free space takes the place of temporary files that fill a real disk.
  const bytes = 2 ** 50;
  const room = {
    databaseBytesMax: bytes,
    filesBytesMax: bytes,
    freeBytesMin: bytes,
    member: 'n1',
    unvacuumedBytesMax: bytes,
    diskBytes: bytes,
    ownBudgetBytes: bytes,
    usedBytes: 0,
  };
  const spy = vi.spyOn(DiskBudget.prototype, 'room').mockReturnValue(room);
  onTestFinished(() => spy.mockRestore());
  const endless = 'WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n FROM s) SELECT count(*) FROM s';
  await expect(db.execute(`INSERT INTO t ${endless}`)).rejects.toMatchObject({ code: 'SQLITE_FULL' });
  expect(await valuesOf(db, 'SELECT n FROM t')).toEqual([[1]]);
});

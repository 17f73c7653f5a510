import { expect, it } from 'vitest';
import { FULL, insertPages, MIB, onSharedDisks, SCHEMA } from './shared-disks.ts';

async function readAll(backup: AsyncIterable<Uint8Array>): Promise<number> {
  let bytes = 0;
  for await (const chunk of backup) bytes += chunk.length;
  return bytes;
}

it.each([
  { name: 'four times the database', mib: 4.2, snapshots: 1 },
  { name: 'a hundred times the database', mib: 100, snapshots: 2 },
])('a disk of $name takes the inserts and backups of many days', ({ mib, snapshots }) =>
  onSharedDisks({ sizesMiB: [mib] }, async (cluster, n1) => {
    const db = cluster.client();
    await db.execute(insertPages(200));
    for (let day = 0; day < 8; day += 1) {
      await db.execute(insertPages(5));
      await readAll(n1.node.backup());
      await cluster.sleep(1000);
    }
    expect(n1.files.sizeOf('state.db')).toBeGreaterThan(0.95 * MIB);
    expect([await n1.countSnapshots(), n1.events, n1.device.failedOperations]).toEqual([snapshots, [], 0]);
  }),
);

it('a spare snapshot makes way once another program fills the disk', () =>
  onSharedDisks({ sizesMiB: [100] }, async (cluster, n1) => {
    const db = cluster.client();
    for (const pages of [230, 1]) await db.execute(insertPages(pages)).then(() => n1.node.snapshot());
    n1.device.registerUsage(() => 88.5 * MIB);
    await cluster.sleep(2000);
    await db.execute(insertPages(5));
    await cluster.sleep(100);
    expect(await n1.countSnapshots()).toBe(1);
  }));

it('no entry waits for a VACUUM that needs the space of a snapshot which the storage keeps', () =>
  onSharedDisks(
    { sizesMiB: [20] },
    async (cluster, n1) => {
      const db = cluster.client();
      for (const pages of [120, 1]) await db.execute(insertPages(pages)).then(() => n1.node.snapshot());
      await db.execute(insertPages(120));
      await db.execute('DELETE FROM bulk WHERE id > 120');
      await cluster.sleep(1000);
      n1.device.resize(3 * MIB);
      await cluster.sleep(2000);
      expect((await db.execute('DELETE FROM bulk WHERE id = 1')).rowsAffected).toBe(1);
      expect(await n1.countSnapshots()).toBe(2);
    },
    { reserveBytes: 0 },
  ));

/** The database takes almost 1 MiB. Beside the log and its reserve, the disk holds the file and two snapshots, but no third. */
const THREE_COPIES = { tablePages: 235, diskMib: 3.9 };

it('a snapshot that a backup reads is kept, takes the place of the next one, and lets inserts in', () =>
  onSharedDisks({ sizesMiB: [THREE_COPIES.diskMib] }, async (cluster, n1) => {
    const db = cluster.client();
    await db.execute(insertPages(THREE_COPIES.tablePages));
    const backup = n1.node.backup();
    await backup.next();
    await db.execute(insertPages(1));
    await n1.node.snapshot();
    await cluster.sleep(1000);
    await db.execute(insertPages(5));
    await expect(n1.node.snapshot()).rejects.toThrow('not enough space for a snapshot');
    expect(await readAll(backup)).toBeGreaterThan(0.9 * MIB);
    await n1.node.snapshot();
    expect([await n1.countSnapshots(), n1.device.failedOperations]).toEqual([1, 0]);
  }));

it('the budget is the same before and during a snapshot', () =>
  onSharedDisks({ sizesMiB: [4.2] }, async (cluster, n1) => {
    const db = cluster.client();
    await db.execute(insertPages(240));
    const finishSnapshot = n1.beginSnapshot();
    await cluster.sleep(1000);
    await expect(db.execute(insertPages(80))).rejects.toMatchObject(FULL);
    await db.execute(insertPages(50));
    await finishSnapshot();
  }));

it.each([
  { name: 'goes on', isFollowerUp: true, snapshots: 2 },
  { name: 'has lost its follower', isFollowerUp: false, snapshots: 1 },
])(
  'a leader with a tight disk retains $snapshots snapshots while a transfer $name',
  ({ isFollowerUp, snapshots }) =>
    onSharedDisks({ sizesMiB: [12, 12, 12] }, async (cluster, n1, _n2, n3) => {
      await n3.node.close();
      await cluster.client().execute(insertPages(600));
      // The log keeps the last thousand entries of a snapshot.
      await Promise.all(Array.from({ length: 1001 }, () => n1.node.propose(['unlock', 0])));
      await n1.node.snapshot();
      const resume = n3.stallSnapshots();
      await cluster.restart('n3', SCHEMA);
      await cluster.sleep(1000);
      const closed = isFollowerUp ? null : n3.node.close();
      // The leader waits for `catchUpTimeoutMs`.
      await cluster.sleep(isFollowerUp ? 3000 : 60_000);
      await cluster.client().execute(insertPages(1));
      await n1.node.snapshot();
      expect(await n1.countSnapshots()).toBe(snapshots);
      resume();
      await closed;
      await cluster.sleep(2000);
      await cluster.client().execute(insertPages(1));
      await cluster.sleep(100);
      expect(await n1.countSnapshots()).toBe(1);
    }),
);

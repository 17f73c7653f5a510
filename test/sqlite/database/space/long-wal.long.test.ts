import { describe, expect, it } from 'vitest';
import { valuesOf } from '../sql-cluster.ts';
import {
  FULL,
  insertPages,
  KIB,
  type Member,
  MIB,
  onSharedDisks,
  PAGE,
  rewrite,
  SCHEMA,
} from './shared-disks.ts';

describe('behind a long reader', () => {
  /** Adds rows that only the WAL has, and then updates them until it would have taken 4 MiB. */
  async function churn(cluster): Promise<void> {
    const db = cluster.client();
    await db.execute(insertPages(150));
    for (let round = 0; round < 28; round += 1) {
      await db.execute(rewrite(30));
      await cluster.sleep(50);
    }
  }

  it('a follower pauses while its checkpoint still fits, opens again, and resumes when the reader ends', () =>
    onSharedDisks({ sizesMiB: [40, 40, 4] }, async (cluster, _n1, _n2, n3) => {
      const endReader = n3.files.beginReader();
      await churn(cluster);
      expect(n3.events).toEqual(['writer-paused']);
      expect(n3.device.freeBytes).toBeGreaterThan(150 * PAGE + 0.2 * MIB);
      await cluster.restart('n3', SCHEMA);
      await cluster.sleep(1000);
      const walBytes = n3.files.sizeOf('state.db-wal');
      await cluster.sleep(20_000);
      expect([n3.isPaused, n3.files.sizeOf('state.db-wal')]).toEqual([true, walBytes]);
      endReader();
      await cluster.sleep(1000);
      expect([n3.isPaused, n3.device.failedOperations]).toEqual([false, 0]);
      expect(await cluster.runs()).toEqual([]);
    }));

  it('a follower with room does not pause, and frees its WAL although no write follows', () =>
    onSharedDisks({ sizesMiB: [40, 40, 8] }, async (cluster, _n1, _n2, n3) => {
      const endReader = n3.files.beginReader();
      await churn(cluster);
      expect(n3.files.sizeOf('state.db-wal')).toBeGreaterThan(4 * MIB);
      endReader();
      await cluster.sleep(1000);
      expect(n3.events).toEqual([]);
      expect(n3.files.sizeOf('state.db-wal')).toBeLessThan(100 * KIB);
    }));

  it('the log of a paused follower leaves the space of the checkpoint', () =>
    onSharedDisks({ sizesMiB: [40, 40, 4] }, async (cluster, _n1, _n2, n3) => {
      const endReader = n3.files.beginReader();
      await churn(cluster);
      for (let round = 0; round < 30; round += 1) {
        await cluster.client().execute('UPDATE bulk SET body = ? WHERE id = 1', ['x'.repeat(30_000)]);
        await cluster.sleep(300);
      }
      expect(n3.node.status().disk.nearlyFull).toBe(true);
      endReader();
      await cluster.sleep(5000);
      expect(n3.isPaused).toBe(false);
      expect(await cluster.runs()).toEqual([]);
    }));

  it('neither entries without SQL nor a snapshot take the space of the checkpoint', () =>
    onSharedDisks({ sizesMiB: [40, 40, 4] }, async (cluster, n1, _n2, n3) => {
      const [db, endReader] = [cluster.client(), n3.files.beginReader()];
      await db.execute(insertPages(150));
      while (n3.files.databaseBytes <= 150 * PAGE) await cluster.sleep(50);
      const snapshotBytes = n3.files.databaseBytes + 70 * KIB;
      while (n3.device.freeBytes > 150 * PAGE + snapshotBytes + 150 * KIB) {
        await db.execute(rewrite(15));
        await cluster.sleep(50);
      }
      await expect(n3.node.snapshot()).rejects.toThrow('not enough space');
      for (let entries = 0; entries < 300; entries += 1) {
        await n1.node.propose(['unlock', 0]);
        await cluster.sleep(30);
      }
      expect(n3.device.freeBytes).toBeGreaterThan(150 * PAGE);
      endReader();
      await cluster.sleep(2000);
      await n3.node.snapshot();
    }));

  it('a follower does not commit a large write that would take the space of the checkpoint', () =>
    onSharedDisks({ sizesMiB: [40, 40, 4] }, async (cluster, _n1, _n2, n3) => {
      const [db, endReader] = [cluster.client(), n3.files.beginReader()];
      for (const sql of [insertPages(280), rewrite(280), rewrite(280)]) await db.execute(sql);
      await cluster.sleep(40_000);
      expect(n3.isPaused).toBe(true);
      expect(n3.device.freeBytes).toBeGreaterThan(280 * PAGE);
      endReader();
      await cluster.sleep(2000);
      expect(n3.isPaused).toBe(false);
      expect(await cluster.runs()).toEqual([]);
    }));

  it.each([
    { name: 'its disk has space', fills: false },
    { name: 'another program has taken all free space', fills: true },
  ])('a sole member refuses writes, answers queries, and resumes if $name', ({ fills }) =>
    onSharedDisks({ sizesMiB: [4] }, async (cluster, n1) => {
      const db = cluster.client();
      await db.execute(insertPages(30));
      await cluster.sleep(100);
      const endReader = n1.files.beginReader();
      const updates = async () => {
        for (let round = 0; round < 40; round += 1) await db.execute(rewrite(30));
      };
      await expect(updates()).rejects.toMatchObject({
        ...FULL,
        message: expect.stringMatching(/long reader/),
      });
      expect(await valuesOf(db, 'SELECT count(*) FROM bulk')).toEqual([[30]]);
      await cluster.sleep(100);
      if (fills) n1.device.fill(0);
      endReader();
      await cluster.sleep(1000);
      await db.execute(rewrite(30));
      expect(n1.events).toEqual([]);
    }),
  );
});

describe("once the leader's own snapshot has let the WAL fill the disk", () => {
  /** Begins a snapshot that stalls, and rewrites rows until the next entry has to wait for it. */
  async function fillWal(cluster, leader: Member) {
    const db = cluster.client();
    await db.execute(insertPages(1));
    await cluster.sleep(500);
    const finishSnapshot = leader.beginSnapshot();
    for (let round = 0; round < 16; round += 1) {
      await db.execute(rewrite(20));
      await cluster.sleep(150);
    }
    return finishSnapshot;
  }

  async function load(cluster, leader: Member): Promise<void> {
    await cluster.client().execute(insertPages(250));
    await cluster.sleep(500);
    await leader.node.snapshot();
  }

  it('a delete that lacks space waits for a short snapshot, also after an earlier one has stalled', () =>
    onSharedDisks({ sizesMiB: [4.7] }, async (cluster, n1) => {
      const db = cluster.client();
      await load(cluster, n1);
      const finishStalled = await fillWal(cluster, n1);
      const refused = expect(db.execute(insertPages(2000))).rejects.toMatchObject(FULL);
      await cluster.sleep(1000);
      await Promise.all([finishStalled(), refused]);

      const finishSnapshot = await fillWal(cluster, n1);
      const takenBytes = n1.device.freeBytes - 300 * KIB;
      n1.device.registerUsage(() => takenBytes);
      await cluster.sleep(1100);
      const deleted = db.execute('DELETE FROM bulk WHERE id <= 100');
      const [{ rowsAffected }] = await Promise.all([deleted, cluster.sleep(250).then(finishSnapshot)]);
      expect(rowsAffected).toBe(100);
    }));

  it('writes that never fit share one wait for a stalled snapshot, and the other writes go on', () =>
    onSharedDisks({ sizesMiB: [4.7, 4.7, 4.7] }, async (cluster, n1, n2) => {
      const db = cluster.client(n2.node);
      const insert = () => db.execute('INSERT INTO runs VALUES (?)', [1]);
      await load(cluster, n1);
      await insert();
      const finishSnapshot = await fillWal(cluster, n1);
      // A wait for each of them would outlast their timeouts.
      const oversized = Array.from({ length: 30 }, () => db.batch([insertPages(2000)]));
      await Promise.all(oversized.map((write) => expect(write).rejects.toMatchObject(FULL)));
      await insert();
      await finishSnapshot();
      expect(await cluster.runs()).toEqual([1, 1]);
    }));
});

describe('during a slow snapshot', () => {
  it.each([
    { name: 'wait for it on a tight disk', mib: 4.5, waits: true },
    { name: 'go on beside it on a large disk', mib: 12, waits: false },
  ])('heavy writes $name', ({ mib, waits }) =>
    onSharedDisks({ sizesMiB: [40, 40, mib] }, async (cluster, n1, _n2, n3) => {
      const db = cluster.client();
      await db.execute(insertPages(250));
      await cluster.sleep(500);
      await n3.node.snapshot();
      await db.execute(insertPages(1));
      await cluster.sleep(500);
      const finishSnapshot = n3.beginSnapshot();
      for (let round = 0; round < 25; round += 1) {
        await db.execute(rewrite(30));
        await cluster.sleep(50);
      }
      await cluster.sleep(500);
      expect(n3.node.status().appliedIndex < n1.node.status().appliedIndex).toBe(waits);
      await finishSnapshot();
      expect(await cluster.runs()).toEqual([]);
      expect([n3.events, n3.device.failedOperations]).toEqual([[], 0]);
    }),
  );

  it('a large write takes its space, and it is taken again afterwards', () =>
    onSharedDisks({ sizesMiB: [4.7] }, async (cluster, n1) => {
      const db = cluster.client();
      await db.execute(insertPages(250));
      await n1.node.snapshot();
      await db.execute(insertPages(1));
      const finishSnapshot = n1.beginSnapshot();
      await cluster.sleep(600);
      const { appliedIndex } = n1.node.status();
      await db.execute(rewrite(250));
      await db.execute(rewrite(150));
      await cluster.sleep(100);
      expect((await finishSnapshot()).index).toBeGreaterThan(appliedIndex);
      expect([n1.events, n1.device.failedOperations]).toEqual([[], 0]);
    }));

  it('a trial that has met the floor of free space is repeated without the snapshot', () =>
    onSharedDisks({ sizesMiB: [20] }, async (cluster, n1) => {
      const db = cluster.client();
      await db.execute(insertPages(250));
      const finishSnapshot = n1.beginSnapshot();
      await cluster.sleep(100);
      n1.files.writer.exceedsNext = 'freeBytes';
      await db.execute(rewrite(250));
      await finishSnapshot();
      n1.files.writer.exceedsNext = 'freeBytes';
      await expect(db.execute(rewrite(250))).rejects.toMatchObject(FULL);
    }));
});

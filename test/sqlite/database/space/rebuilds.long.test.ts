import { expect, it, onTestFinished, vi } from 'vitest';
import { WalDatabase } from '../../../../src/sqlite/files/wal-database.ts';
import type { Deployments } from '../../migrations/deployments.ts';
import { valuesOf } from '../sql-cluster.ts';
import { insertPages, type Member, MIB, onSharedDisks, SCHEMA } from './shared-disks.ts';

/** What an ORM writes for a changed column. */
const REBUILD = [
  'CREATE TABLE new_bulk (id INTEGER PRIMARY KEY, body NOT NULL)',
  'INSERT INTO new_bulk SELECT * FROM bulk',
  'DROP TABLE bulk',
  'ALTER TABLE new_bulk RENAME TO bulk',
];

/** Each way rejects with the refusal. */
const WAYS: Record<string, (cluster: Deployments) => Promise<unknown>> = {
  async 'a migration'(cluster) {
    await cluster.deploy([...SCHEMA, REBUILD.join(';')]);
    if (cluster.status.applied.length < 2) throw new Error(cluster.messages.at(-1));
  },
  'a batch': (cluster) => cluster.client().migrate(REBUILD),
  async 'a transaction'(cluster) {
    const transaction = await cluster.client().transaction();
    for (const statement of REBUILD) await transaction.execute(statement);
    await transaction.commit();
  },
};

/** Runs a script on a database of 1 MiB that has a snapshot. */
const onDatabase: typeof onSharedDisks = (disks, script) =>
  onSharedDisks(disks, async (cluster, ...members) => {
    await cluster.client().execute(insertPages(240));
    await cluster.sleep(100);
    for (const { node } of members) await node.snapshot();
    await cluster.sleep(1000);
    await script(cluster, ...members);
  });

it.each(Object.keys(WAYS))(
  '%s rebuilds a table whose peak fits, and the members remove the free pages',
  (way) =>
    onDatabase({ sizesMiB: [5.8, 5.8, 5.8] }, async (cluster, ...members) => {
      await WAYS[way](cluster);
      for (let round = 0; round < 2; round += 1) {
        await cluster.client().execute(insertPages(50));
        await cluster.sleep(100);
        for (const { node } of members) await node.snapshot();
      }
      expect(await valuesOf(cluster.client(), 'SELECT count(*), max(id) FROM bulk')).toEqual([[340, 340]]);
      expect(await cluster.runs()).toEqual([]);
      for (const { files, events, device } of members) {
        expect(files.sizeOf('state.db')).toBeLessThan(1.5 * MIB);
        expect([events, device.failedOperations]).toEqual([[], 0]);
      }
    }),
);

it.each([
  { name: 'a snapshot in progress', hold: (member: Member) => member.beginSnapshot() },
  { name: 'a long reader', hold: (member: Member) => member.files.beginReader() },
])('neither snapshots nor inserts take the space of a VACUUM that $name delays', ({ hold }) =>
  onDatabase({ sizesMiB: [40, 40, 5.8] }, async (cluster, _n1, _n2, n3) => {
    const db = cluster.client();
    await db.execute(insertPages(1));
    await cluster.sleep(100);
    const release = hold(n3);
    await cluster.sleep(100);
    await WAYS['a batch'](cluster);
    await cluster.sleep(100);
    const next = n3.node.snapshot().catch(() => {});
    for (let round = 0; round < 6; round += 1)
      await db.execute(insertPages(25)).then(() => cluster.sleep(100));
    await Promise.all([release(), next]);
    for (let round = 0; round < 2; round += 1) {
      await db.execute(insertPages(1));
      await cluster.sleep(2000);
      await n3.node.snapshot();
    }
    expect(n3.files.sizeOf('state.db')).toBeLessThan(1.7 * MIB);
    expect(await cluster.runs()).toEqual([]);
  }),
);

it('a member removes the free pages before its first snapshot after a time without room', () =>
  onDatabase({ sizesMiB: [40, 40, 5.8] }, async (cluster, _n1, _n2, n3) => {
    n3.device.resize(2.6 * MIB);
    await cluster.sleep(1000);
    await WAYS['a batch'](cluster);
    await cluster.sleep(1000);
    expect(n3.isPaused).toBe(true);
    n3.device.resize(5.8 * MIB);
    while (n3.node.status().appliedIndex < n3.node.status().commitIndex) await cluster.sleep(1);
    await n3.node.snapshot();
    for (let round = 0; round < 2; round += 1) {
      await cluster.client().execute(insertPages(1));
      await cluster.sleep(2000);
      await n3.node.snapshot();
    }
    expect(n3.files.sizeOf('state.db')).toBeLessThan(1.5 * MIB);
  }));

it('a member keeps the free pages of a rebuild that are within its budget', () =>
  onDatabase({ sizesMiB: [9] }, async (cluster, n1) => {
    await WAYS['a batch'](cluster);
    await cluster.sleep(2000);
    const { raft_sql_database_bytes: bytes, raft_sql_used_bytes: used } = n1.node.metrics();
    expect([bytes, n1.files.sizeOf('state.db'), used].map((one) => Math.round(one / MIB))).toEqual([2, 2, 1]);
  }));

it.each(Object.keys(WAYS))('the refusal of %s names a size of disk on which it runs', (way) =>
  onDatabase({ sizesMiB: [4.6] }, async (cluster, n1) => {
    const { message } = await WAYS[way](cluster).catch((error) => error);
    const mib = Number(/needs disks of up to (\d+) MiB/.exec(message)?.[1]);
    expect(mib).toBeLessThanOrEqual(8);
    expect(n1.device.failedOperations).toBe(0);
    n1.device.resize(mib * MIB);
    await cluster.sleep(1000);
    await WAYS[way](cluster);
  }),
);

it('a migration that cannot fit is refused before it overwrites the old table', () =>
  onDatabase({ sizesMiB: [4.6] }, async (cluster, n1) => {
    await expect(WAYS['a migration'](cluster)).rejects.toThrow('FULL');
    let walBytes = 0;
    const { trimWal } = WalDatabase.prototype;
    const spy = vi.spyOn(WalDatabase.prototype, 'trimWal').mockImplementation(function () {
      walBytes = Math.max(walBytes, n1.files.sizeOf('state.db-wal'));
      trimWal.call(this);
    });
    onTestFinished(() => spy.mockRestore());
    await cluster.sleep(60_000);
    expect(Math.round(walBytes / MIB)).toBe(1);
    expect(await valuesOf(cluster.client(), 'SELECT count(*) FROM bulk')).toEqual([[240]]);
  }));

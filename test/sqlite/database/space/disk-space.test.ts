import { expect, it } from 'vitest';
import { encodeRoom, parseRoom } from '../../../../src/sqlite/replica/disk-room.ts';
import { valuesOf } from '../sql-cluster.ts';
import { grow, MIB, onDisks } from './small-disks.ts';

it.each([
  [[2, 9, 9], 'n1'],
  [[9, 2, 1], 'n2'],
])('disks of %j MiB refuse a write that %s cannot hold three times, and keep none of it', (sizes, member) =>
  onDisks(sizes, async (cluster) => {
    const [db, device] = [cluster.client(), cluster.devices.get('n1')];
    const { freeBytes } = device;
    await expect(db.execute(grow(180))).rejects.toThrow(
      `SQLITE_FULL: the write does not fit: the disk of ${member}`,
    );
    expect(freeBytes - device.freeBytes).toBeLessThan(100_000);
    await db.execute(grow(60));
    expect(await valuesOf(db, 'SELECT count(*) FROM bulk')).toEqual([[60]]);
    expect(device.failedOperations).toBe(0);
  }),
);

it('the room of a member that is down does not count', () =>
  onDisks([9, 9, 2], async (cluster) => {
    await cluster.nodes.get('n2').close();
    await cluster.sleep(5000);
    await expect(cluster.client().execute(grow(180))).rejects.toThrow('the disk of n3');
  }));

it('a report of room keeps its format, and an invalid one is ignored', () => {
  const room = {
    databaseBytesMax: MIB,
    filesBytesMax: Infinity,
    unvacuumedBytesMax: 2 * MIB,
    diskBytes: 4 * MIB,
  };
  const golden = Buffer.from('41300000000000007ff000000000000041400000000000004150000000000000', 'hex');
  expect(encodeRoom(room)).toEqual(golden);
  expect(parseRoom(golden)).toEqual(room);
  expect([parseRoom(golden.subarray(0, 31)), parseRoom(Buffer.alloc(32, 0xff))]).toEqual([null, null]);
});

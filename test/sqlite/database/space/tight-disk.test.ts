import { expect, it } from 'vitest';
import { Deployments, FIRST } from '../../migrations/deployments.ts';

const MIB = 2 ** 20;
const INSERT =
  'WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 100) INSERT INTO bulk SELECT zeroblob(4000) FROM s';

/** Lets n1 lead a database of 400 KiB, and then resizes the disks to these sizes in MiB. */
const afterResizing = (sizes: number[], script: (cluster: Deployments) => Promise<unknown>) =>
  Deployments.play(async (cluster) => {
    for (const id of cluster.ids) cluster.limitDisk(id, 9 * MIB);
    await cluster.deploy([`${FIRST}; CREATE TABLE bulk (body)`]);
    await cluster.lead('n1');
    await cluster.client().execute(INSERT);
    for (const [at, id] of cluster.ids.entries()) cluster.limitDisk(id, sizes[at] * MIB);
    await script(cluster);
  });

it('a leader whose disk has no room for the database hands over, and inserts succeed again', () =>
  afterResizing([1.5, 9, 9], async (cluster) => {
    await cluster.sleep(1500);
    await expect(cluster.client().execute(INSERT)).rejects.toMatchObject({ code: 'SQLITE_FULL' });
    await cluster.sleep(4000);
    expect(cluster.leader.id).not.toBe('n1');
    await cluster.client().execute(INSERT);
  }));

it.each([
  { disks: 'are equally tight', sizes: [1.5, 1.5, 1.5] },
  { disks: 'have room on only one member, which is no quorum', sizes: [1.5, 1.5, 9] },
  { disks: 'differ, but all have ample room', sizes: [200, 5000, 5000] },
])('the leader stays if the disks $disks', ({ sizes }) =>
  afterResizing(sizes, async (cluster) => {
    const { term } = cluster.leader.status();
    await cluster.sleep(20_000);
    expect(cluster.leader.status().term).toBe(term);
  }),
);

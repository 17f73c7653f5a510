import { Deployments, FIRST } from '../../migrations/deployments.ts';

export const MIB = 2 ** 20;
export const SCHEMA = [`${FIRST}; CREATE TABLE bulk (body)`];
export const FULL = { code: 'SQLITE_FULL' };
export const grow = (pages: number) =>
  `WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < ${pages}) INSERT INTO bulk SELECT zeroblob(4000) FROM s`;

/** Runs a script on members with disks of these sizes in MiB, of which the first leads. */
export const onDisks = (sizes: number[], script: (cluster: Deployments) => Promise<unknown>) =>
  Deployments.play(async (cluster) => {
    for (const [at, id] of cluster.ids.entries()) cluster.limitDisk(id, sizes[at] * MIB);
    await cluster.deploy(SCHEMA);
    await cluster.lead('n1');
    await script(cluster);
  });

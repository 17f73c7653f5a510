import { expect, it } from 'vitest';
import { Deployments, FIRST } from '../../migrations/deployments.ts';
import { valuesOf } from '../sql-cluster.ts';

it.each([1, 2, 3])(
  'with seed %i, killed writers and snapshots lose and repeat no write of many clients',
  (seed) =>
    Deployments.play(async (cluster) => {
      await cluster.deploy([FIRST]);
      const nodes = [...cluster.nodes.values()];
      const random = cluster.thread.random.stream('kills');
      const acknowledged: number[] = [];
      let next = 0;
      const writes = Array.from({ length: 9 }, async (_, at) => {
        const db = cluster.client(nodes[at % 3]);
        for (let value = next++; value < 500; value = next++) {
          await (value % 97 === 0
            ? db.migrate([`INSERT INTO runs VALUES (${value})`])
            : db.execute('INSERT INTO runs VALUES (?)', [value]));
          acknowledged.push(value);
          if (value % 20 === 0)
            expect(await valuesOf(db, `SELECT step FROM runs WHERE step = ${value}`)).toEqual([[value]]);
        }
      });
      for (const node of nodes) node.on('snapshot-failed', () => {}).on('digest-failed', () => {});
      for (let kills = 0; kills < 20; kills += 1) {
        await cluster.sleep(random.integer(20, 100));
        cluster.disks.get(cluster.ids[kills % 3]).files.writer.kill();
        nodes[(kills + 2) % 3].snapshot().catch(() => {});
      }
      await Promise.all(writes);
      await cluster.sleep(5000);
      expect((await cluster.runs()).sort()).toEqual(acknowledged.sort());
    }, seed),
);

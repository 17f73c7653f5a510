import { expect, it } from 'vitest';
import { MemoryDisk, storageOn } from '../../storage/disk/memory-disk.ts';
import { until } from '../../support/waiting.ts';
import { Nodes } from '../nodes.ts';

const nodes = Nodes.perTest();

it('a background check of stored data (scrub) finds corruption on an idle replica, which is then repaired without any client reads or writes', async () => {
  const ids = ['n1', 'n2', 'n3'];
  const disks = new Map(ids.map((id) => [id, new MemoryDisk()]));
  const { leader, nodes: all } = await nodes.bootstrap(ids, (id) => ({
    storage: storageOn(disks.get(id) as MemoryDisk, { scrubIntervalMs: 20 }),
  }));
  for (let i = 0; i < 10; i += 1) await leader.propose(1);
  const { lastIndex } = leader.status();
  await until(() => all.every((node) => node.status().appliedIndex === lastIndex));
  const [damaged] = all.filter((node) => node !== leader);
  if (damaged === undefined) throw new Error('no follower');
  let [found, repaired] = [0, 0];
  damaged.on('damage-found', () => {
    found += 1;
  });
  damaged.on('damage-repaired', () => {
    repaired += 1;
  });
  const blocks = disks.get(damaged.status().id)?.files.get('/data/shard-0/000000000001.blocks');
  if (blocks === undefined) throw new Error('no segment');
  const middle = blocks.length >> 1;
  blocks.writeUInt8(blocks.readUInt8(middle) ^ 1, middle);
  await until(() => repaired > 0 && damaged.status().damage === null);
  expect([found, repaired]).toEqual([1, 1]);
  expect(leader.status().lastIndex).toBe(lastIndex);
});

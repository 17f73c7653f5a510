import { expect, it } from 'vitest';
import { snapshotPolicy } from '../../../src/index.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { fileStorage } from '../../../src/storage/index.ts';
import { MemoryDisk } from '../../storage/disk/memory-disk.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

const ids = ['n1', 'n2', 'n3'];
const members = ids.map((id) => ({ id, address: id }));

it.each([
  { lost: 'snapshot', snapshotEntries: 4, file: /\.snapshot$/, offset: -1 },
  { lost: 'first block', snapshotEntries: 1000, file: /\.blocks$/, offset: 10 },
])(
  'a wiped bootstrap node does not wipe the other members if each of them has lost its $lost',
  async ({ snapshotEntries, file, offset }) => {
    const cluster = new VirtualCluster();
    const disk = new MemoryDisk();
    const platform = { ...nodeStoragePlatform(), clock: cluster.clock, disk };
    const snapshots = snapshotPolicy({ entries: snapshotEntries, keepEntries: 0 });
    const optionsFor = (directory: string) => ({ storage: fileStorage({ directory, platform }), snapshots });
    await cluster.play(async () => {
      const { leader, followers } = await cluster.bootstrap(ids, (id) => optionsFor(`/${id}`));
      for (let i = 0; i < 10; i += 1) await leader.propose(1);
      await cluster.until(() =>
        followers.every((node) => node.status().appliedIndex === leader.status().appliedIndex),
      );
      const incarnations = () => cluster.nodes.slice(1).map((node) => node.status().incarnation);
      const before = incarnations();
      await cluster.close();
      const damaged = [...disk.files].filter(([path]) => file.test(path));
      expect(damaged.length).toBeGreaterThanOrEqual(3);
      for (const [, bytes] of damaged) {
        const at = (bytes.length + offset) % bytes.length;
        bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
      }

      for (const id of ids) {
        const options = optionsFor(id === 'n1' ? '/empty' : `/${id}`);
        cluster.nodes.push(await cluster.open(id, { bootstrap: { members }, ...options }));
      }
      const { clock } = platform;
      await new Promise<void>((resolve) => clock.setTimer(15_000, resolve));
      expect(incarnations()).toEqual(before);
      expect(damaged.filter(([path]) => !disk.files.has(path))).toEqual([]);
      expect(cluster.nodes.map((node) => node.status().leader)).toEqual([null, null, null]);
      await cluster.close();
    });
  },
);

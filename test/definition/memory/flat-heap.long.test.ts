import { getHeapStatistics } from 'node:v8';
import { snapshotPolicy } from 'kontiki';
import { memoryStorage, StorageFailed } from 'kontiki/storage';
import { expect, it } from 'vitest';
import { wrapInstance } from '../../node/wrap-instance.ts';
import { collectGarbage } from '../../support/garbage.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { deploy } from '../cluster.ts';
import { shop } from '../writes/shop.ts';

const ROUNDS = 6;
/** A draft, the writes of a trial and the timers of a snapshot each take about 2 MB here. */
const GROWTH_BYTES_MAX = 3_000_000;

const commands = {
  remind(_db, from, { timers }) {
    for (let id = from; id < from + 2000; id += 1) timers.set('bump', String(id).padEnd(100), 1e9);
  },
  fill(db, from) {
    for (let id = from; id < from + 50; id += 1) db.items.put({ id, text: 'x'.repeat(10_000) });
  },
};
const migrate = async (db) => {
  for await (const item of db.items) db.items.put({ ...item, isNew: true });
};
const [before, after] = [shop({ commands }), shop({ commands, versions: { 2: { migrate } } })];

async function usedBytes(cluster): Promise<number> {
  await cluster.settle();
  await Promise.all(cluster.nodes.map((node) => node.snapshot()));
  await cluster.sleep(1000);
  cluster.sent.length = 0;
  // The buffers of one collection are released by the next.
  collectGarbage();
  collectGarbage();
  const { used_heap_size, external_memory } = getHeapStatistics();
  return used_heap_size + external_memory;
}

/** Returns a storage in memory whose next write fails once `failing` has its id. */
function storageOf(id: string, failing: Set<string>) {
  const inner = memoryStorage();
  const log = (opened) => ({
    write: (write) =>
      failing.delete(id) ? Promise.reject(new StorageFailed('planted')) : opened.write(write),
  });
  return { open: async (request) => wrapInstance(await inner.open(request), { log }) };
}

/** Runs `round` repeatedly on a cluster with 2 MB of rows and 10,000 timers, and returns by how much the memory has grown. */
async function growthOver(round): Promise<number> {
  const cluster = new VirtualCluster(() => before.create());
  const failing = new Set<string>();
  const sizes: number[] = [];
  cluster.options = { forwardProposals: true, snapshots: snapshotPolicy({ keepEntries: 0 }) };
  // A draft that is copied in several slices makes the applier wait for it.
  cluster.clock.slices = { stepsMax: 2000, schedule: (resume) => cluster.clock.endOfTurn(() => resume(10)) };
  await cluster.play(async () => {
    await cluster.startAll((id) => ({ storage: storageOf(id, failing) }));
    for (let from = 0; from < 10_000; from += 2000) await before.bind(cluster.leader).remind(from);
    for (let from = 0; from < 200; from += 50) await before.bind(cluster.leader).fill(from);
    await deploy(cluster, after);
    for (let at = 0; at < 2 + ROUNDS; at += 1) {
      await round(cluster, failing);
      await cluster.settle();
      await after.bind(cluster.leader).add(1);
      sizes.push(await usedBytes(cluster));
    }
    await cluster.close();
  });
  // The first rounds compile code and fill caches.
  return sizes.at(-1) - sizes[1];
}

it('the memory stays flat over elections', async () => {
  const growth = await growthOver((cluster) => cluster.leader.transferLeadership());
  expect(growth).toBeLessThan(GROWTH_BYTES_MAX);
});

it('the memory stays flat over installed snapshots', async () => {
  let installed = 0;
  const growth = await growthOver(async (cluster) => {
    const { leader, follower } = cluster;
    follower.once('snapshot-installed', () => (installed += 1));
    const heal = cluster.isolate(follower.id);
    await after.bind(leader).add(1);
    await cluster.sleep(2000);
    await leader.snapshot();
    heal();
  });
  expect(installed).toBe(2 + ROUNDS);
  expect(growth).toBeLessThan(GROWTH_BYTES_MAX);
});

it('the memory stays flat over dry runs', async () => {
  const growth = await growthOver((cluster) => cluster.leader.activateVersion(2, { dryRun: true }));
  expect(growth).toBeLessThan(GROWTH_BYTES_MAX);
});

it('the memory stays flat over reopened storages', async () => {
  const growth = await growthOver(async (cluster, failing) => {
    const { leader } = cluster;
    const { boot } = leader.status();
    failing.add(leader.id);
    await after
      .bind(leader)
      .add(1)
      .catch(() => {});
    await cluster.until(() => leader.status().boot > boot);
  });
  expect(growth).toBeLessThan(GROWTH_BYTES_MAX);
});

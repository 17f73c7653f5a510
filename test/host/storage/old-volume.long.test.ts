import { describe, expect, it } from 'vitest';
import { PlacementCluster } from '../placement/placement-cluster.ts';

/** Returns a cluster whose group began on a, b and c, and has moved from c to d. */
async function movedGroup(): Promise<PlacementCluster> {
  const cluster = new PlacementCluster(1, ['a', 'b', 'c', 'd'], 1);
  await cluster.bootstrapped();
  await cluster.world.settle(cluster.operator('operator').hosts.replace('c', 'd'));
  await write(cluster, 20);
  return cluster;
}

async function write(cluster: PlacementCluster, count: number): Promise<void> {
  for (let written = 0; written < count; written += 1) cluster.write('g0');
  await cluster.world.advance(2_000);
}

describe.each([
  ['an initial member', 'b'],
  ['a host to which the group has moved', 'd'],
])('%s rejoins as a new server', (_, id) => {
  const listed = ({ checker }: PlacementCluster) =>
    checker.committedConfiguration('g0').voters.find((voter) => voter.id === id)?.incarnation;

  async function expectRejoin(cluster: PlacementCluster): Promise<void> {
    const before = listed(cluster);
    cluster.start(id);
    await cluster.world.until(() => listed(cluster) !== before);
    await write(cluster, 1);
    expect(await cluster.violations(['a', 'b', 'd'])).toEqual([]);
  }

  it('after its volume was rolled back', async () => {
    const cluster = await movedGroup();
    const machine = cluster.world.machine(id);
    const copy = machine.copyDisk();
    await write(cluster, 2);
    cluster.kill(id);
    machine.replaceDisk(copy);
    cluster.start(id);
    await cluster.world.until(() => cluster.hosts.get(id)?.nodes.size === 0);
    cluster.kill(id);
    await expectRejoin(cluster);
  });

  it('after its compaction point was lost', async () => {
    const cluster = await movedGroup();
    const { world } = cluster;
    cluster.kill(id);
    world
      .machine(id)
      .disk.rot((path) => path.includes('floor-g0'), 'all', world.simulation.random.stream('rot'));
    await expectRejoin(cluster);
  });
});

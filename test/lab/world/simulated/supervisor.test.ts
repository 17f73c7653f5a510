import { expect, it } from 'vitest';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import { CheckedCluster } from '../../../../lab/worlds/world/simulated/checked-cluster.ts';

const scenario = parseScenario({ text: 'duration: 1m', file: 'supervisor.yaml' });

async function begin() {
  const checked = new CheckedCluster({ scenario, seed: 3 });
  const { cluster } = checked;
  cluster.start();
  await checked.runUntil(5_000, () => cluster.leader() !== null);
  cluster.crash('n2', { power: false });
  return { checked, cluster, pass: (ms: number) => checked.runUntil(checked.nowMs + ms, () => false) };
}

it.each(['read', 'write', 'sync'] as const)(
  'a replica that fails to open because of a failing disk %s is restarted until it opens',
  async (operation) => {
    const { checked, cluster, pass } = await begin();
    cluster.machine('n2').failDisk(operation, 3);
    cluster.restart('n2');
    await pass(8_000);
    expect(checked.violation).toBeNull();
    expect(cluster.machine('n2').device.failedOperations).toBe(3);
    expect(cluster.machine('n2').node).not.toBeNull();
  },
);

it('a replica that fails to open on a full disk is restarted, but only once an overlapping crash fault has ended', async () => {
  const { checked, cluster, pass } = await begin();
  const endFull = cluster.machine('n2').fillDisk(0);
  cluster.restart('n2');
  await pass(100);
  const endCrash = cluster.keepDown('n2');
  cluster.crash('n2', { power: false });
  endFull();
  await pass(5_000);
  expect(cluster.machine('n2').running).toBe(false);
  endCrash();
  await pass(1_000);
  expect(cluster.machine('n2').node).not.toBeNull();
  expect(checked.violation).toBeNull();
});

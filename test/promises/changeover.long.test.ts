import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.ts';
import { current, release0_7_0, type ServiceLibrary } from './0.3.0-workloads.ts';

const members = ['a', 'b', 'c'].map((id) => ({ id, address: id }));

/** The current code has the option and an empty version. */
const tillOf = (kontiki: ServiceLibrary, price = 80) =>
  kontiki.defineStateMachine({
    ...(kontiki === current && { replicate: 'writes' as const, versions: { 2: {} } }),
    tables: { sales: kontiki.table((sale: { id: number; price: number }) => sale.id) },
    commands: { sell: (db) => db.sales.put({ id: db.sales.size, price }) },
    queries: { sales: (db) => db.sales.list() },
  });

async function restart(cluster: VirtualCluster, id: string, kontiki: ServiceLibrary, price?: number) {
  await cluster.stop(id);
  const { clock, random } = cluster.clientPlatform;
  const storage = cluster.storages.get(id) ?? kontiki.memoryStorage();
  cluster.storages.set(id, storage);
  const node = await kontiki.RaftNode.open({
    id,
    bootstrap: { members },
    storage,
    transport: cluster.network.transport(id),
    stateMachine: tillOf(kontiki, price).create(),
    serveClients: true,
    platform: { clock, random: random.stream(id) },
  });
  cluster.nodes.push(node as never);
  await node.ready();
}

it("a cluster of 0.7.0 changes over to replicate: 'writes' under load, and can return until the activation", async (context) => {
  const release = await release0_7_0(context);
  await VirtualCluster.play(async (cluster) => {
    const deploy = async (kontiki: ServiceLibrary, ids = ['a', 'b', 'c'], price = 80): Promise<void> => {
      for (const id of ids) await restart(cluster, id, kontiki, price).then(() => cluster.sleep(200));
    };
    await Promise.all(members.map(({ id }) => restart(cluster, id, release)));
    const client = release.connect({ members, platform: cluster.clientPlatform });
    const till = tillOf(release).bind(client);
    const sold: { id: number; price: number }[] = [];
    let isDone = false;
    const callers = [1, 2, 3].map(async () => {
      for (; !isDone; await cluster.sleep(10)) sold.push(await till.sell());
    });

    await deploy(current);
    await cluster.leader.activateVersion(2, { dryRun: true });
    for (const node of cluster.nodes) await node.snapshot();
    await deploy(release);
    await deploy(current, ['a', 'b']);
    await expect(cluster.leader.activateVersion(2)).rejects.toMatchObject({ reason: 'unsupported-version' });
    await deploy(current, ['c']);
    await cluster.leader.activateVersion(2);
    await cluster.until(() => cluster.nodes.every((node) => node.status().definition?.handlersMayChange));
    await deploy(current, undefined, 90);
    isDone = true;
    await Promise.all(callers);

    expect(new Set(sold.map(({ price }) => price))).toEqual(new Set([80, 90]));
    expect(await till.sales()).toEqual(sold.sort((a, b) => a.id - b.id));
    expect(await cluster.leader.checkConsistency()).toMatchObject({ verdict: 'agreed' });
    await expect(restart(cluster, 'a', release)).rejects.toThrow('not version 2');
    await client.close();
    await cluster.close();
  });
});

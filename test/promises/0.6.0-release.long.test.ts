import { expect, it, type TestContext } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.ts';
import { current, release0_6_0, type ServiceLibrary } from './0.3.0-workloads.ts';

// What replicas of 0.6.0 began to exchange is understood in both directions: snapshots of items, and reports of fitness.
// 0.2.0-release.long.test.ts and 0.3.0-release.long.test.ts run the hosts, services and clients of this release.

const { booksOf, catalogue } = await import(`${import.meta.dirname}/../fixtures/0.6.0/catalogue.mjs`);

const members = ['a', 'b', 'c'].map((id) => ({ id, address: id }));
const directions = [
  { from: '0.6.0', to: 'current' },
  { from: 'current', to: '0.6.0' },
] as const;

const load = async (name: string, context: TestContext): Promise<ServiceLibrary> =>
  name === 'current' ? current : release0_6_0(context);

/** Starts a member on the storage that it had before, if any, and returns its state machine. */
async function start(cluster: VirtualCluster, id: string, kontiki: ServiceLibrary, options: object = {}) {
  const { clock, random } = cluster.clientPlatform;
  const stateMachine = catalogue(kontiki);
  const storage = cluster.storages.get(id) ?? kontiki.memoryStorage();
  cluster.storages.set(id, storage);
  cluster.nodes.push(
    await kontiki.RaftNode.open({
      id,
      bootstrap: { members },
      storage,
      transport: cluster.network.transport(id),
      stateMachine,
      snapshots: kontiki.snapshotPolicy({ keepEntries: 0 }),
      platform: { clock, random },
      ...options,
    }),
  );
  return stateMachine;
}

it.for(directions)('a snapshot of items from $from is installed by $to', async ({ from, to }, context) => {
  const [sender, receiver] = [await load(from, context), await load(to, context)];
  await VirtualCluster.play(async (cluster) => {
    await Promise.all(members.map(({ id }) => start(cluster, id, id === 'c' ? receiver : sender)));
    await cluster.settle();
    await cluster.stop('c');
    await cluster.settle();
    await cluster.leader.propose([0, 700] as never);
    // A leader keeps the entries for a follower that it has recently heard from.
    await cluster.sleep(60_000);
    for (const node of cluster.nodes) await node.snapshot();

    const returned = await start(cluster, 'c', receiver);
    await cluster.settle();
    expect(returned.restoredCount).toBe(700);
    expect([...returned.books]).toStrictEqual([...booksOf(0, 700)]);
    await cluster.close();
  });
});

it.for(directions)(
  'a leader of $from hands over to a member of $to that has a higher priority',
  async ({ from, to }, context) => {
    const [others, preferred] = [await load(from, context), await load(to, context)];
    await VirtualCluster.play(async (cluster) => {
      const startPreferred = () => start(cluster, 'c', preferred, { raft: { electionPriority: 100 } });
      const ordinary = { raft: { electionPriority: 10 } };
      await Promise.all([...['a', 'b'].map((id) => start(cluster, id, others, ordinary)), startPreferred()]);
      await cluster.settle();
      await cluster.stop('c');
      await cluster.settle();
      const transfers: unknown[] = [];
      cluster.leader.on('leadership-transfer-begun', (event) => transfers.push(event));

      await startPreferred();
      await cluster.until(() => cluster.node('c')?.status().role === 'leader');
      expect(transfers).toMatchObject([{ to: 'c' }]);
      await cluster.close();
    });
  },
);

import { expect, it } from 'vitest';
import type { VirtualCluster } from '../../support/virtual-cluster.ts';
import { current, directions, type Library, loadBoth, loadPrevious } from '../libraries.ts';
import { fixtures } from '../recordings.ts';
import { lead, members, play } from './virtual-members.ts';

const { commit, startCores } = await import(`${fixtures}/0.4.0/cores.mjs`);
const { booksOf, catalogue } = await import(`${fixtures}/0.6.0/catalogue.mjs`);

/** Starts a member on the storage that it had before, if any, and returns its state machine. */
async function start(cluster: VirtualCluster, id: string, kontiki: Library, options: object = {}) {
  await cluster.stop(id);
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

it.for(directions)('a snapshot of items from $from is installed by $to', async (direction, context) => {
  const [sender, receiver] = await loadBoth(direction, context);
  await play([sender, receiver], async (cluster) => {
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
  async (direction, context) => {
    const [others, preferred] = await loadBoth(direction, context);
    await play([others, preferred], async (cluster) => {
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

// A member with its own codec announces fewer features, because it cannot estimate the memory of a decoded command.
it('members with their own codec are upgraded one at a time and go back, while all members and clients write', async (context) => {
  const previous = await loadPrevious(context);
  const codec = {
    encode: (range: unknown) => Buffer.from(JSON.stringify(range)),
    decode: (bytes: Uint8Array) => JSON.parse(Buffer.from(bytes).toString()),
  };
  await play([previous, current], async (cluster) => {
    const options = { codec, forwardProposals: true, serveClients: true };
    await Promise.all(members.map(({ id }) => start(cluster, id, previous, options)));
    const clients = [previous, current].map(({ connect }) =>
      connect({ members, codec, platform: cluster.clientPlatform }),
    );
    let count = 0;
    const writeUnder = async (leader: string): Promise<void> => {
      await lead(cluster, leader);
      for (const writer of [...cluster.nodes, ...clients]) await writer.propose([count, ++count] as never);
      for (const reader of [...cluster.nodes, ...clients])
        expect(await reader.read(null as never)).toBe(count);
    };
    for (const kontiki of [current, previous]) {
      for (const { id } of members) {
        await start(cluster, id, kontiki, options);
        for (const leader of members) await writeUnder(leader.id);
      }
    }
    expect(count).toBe(90);
    await Promise.all(clients.map((client) => client.close()));
    await cluster.close();
  });
});

it("cores of both builds lead each other, and restart from each other's data", async (context) => {
  const [{ RaftCore: Previous }, { RaftCore: Current }] = [await loadPrevious(context), current];
  const before = startCores([Previous, Current, Current]);
  commit(before, 1);
  const stored = before.map((replica: { stored: object }) => replica.stored);
  const after = startCores([Current, Previous, Previous], stored);
  commit(after, 2);
  expect(after).toMatchObject(Array(3).fill({ applied: [1, 2] }));
  for (const [first] of [before, after]) expect(first.core.status().role).toBe('leader');
});

import { describe, expect, it } from 'vitest';
import { memoryStorage, type Storage } from '../../src/storage/index.ts';
import type { Node } from '../node/nodes.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';
import { VirtualClient } from './virtual-client.ts';

const ids = ['a', 'b', 'c'];
const local = { consistency: 'local' } as const;

/** Starts a cluster whose total is 1 on `stale`, which is partitioned from the others. */
async function withStaleReplica(cluster: VirtualCluster) {
  const { leader, followers } = await cluster.bootstrap(ids, { serveClients: true });
  const [stale, fresh] = followers as [Node, Node];
  await leader.propose(1);
  await stale.read('total');
  const heal = cluster.partition([stale]);
  const remote = new VirtualClient(cluster, ids);
  return { leader, stale, fresh, heal, remote, client: remote.client };
}

describe("a client's local reads", () => {
  it.each(['local', 'linearizable', 'write'] as const)(
    'never see an earlier state than a finished call (%s), and wait for a replica to catch up',
    (earlier) =>
      VirtualCluster.play(async (cluster) => {
        const { leader, stale, heal, remote, client } = await withStaleReplica(cluster);
        await client.waitForLeader();
        if (earlier === 'write') await client.propose(10);
        else {
          await leader.propose(10);
          expect(await client.read('total', { consistency: earlier })).toBe(11);
        }
        remote.reachOnly([stale.id]);
        await expect(client.read('total', { ...local, timeoutMs: 300 })).rejects.toMatchObject({
          code: 'KONTIKI_READ_FAILED',
          reason: 'behind',
          message: expect.stringContaining('the client has already seen entry'),
        });
        const waiting = client.read('total', local);
        heal();
        expect(await waiting).toBe(11);
      }),
  );

  it('move on to another replica if the first one is behind', () =>
    VirtualCluster.play(async (cluster) => {
      const { stale, fresh } = await withStaleReplica(cluster);
      const remote = new VirtualClient(cluster, [stale.id, fresh.id]);
      await remote.client.propose(10);
      await fresh.read('total');
      remote.reachOnly([stale.id, fresh.id]);
      expect(await remote.client.read('total', local)).toBe(11);
    }));

  it('move on to another replica if the first one is replaying its log', () =>
    VirtualCluster.play(async (cluster) => {
      const storages = new Map(ids.map((id) => [id, memoryStorage()]));
      const optionsOf = (id: string) => ({ serveClients: true, storage: storages.get(id) as Storage });
      const { leader } = await cluster.bootstrap(ids, optionsOf);
      await leader.propose(42);
      await Promise.all(cluster.nodes.map((node) => node.read('total')));
      await cluster.close();
      const slow = { apply: () => new Promise<number>(() => {}), query: () => 0 };
      const replaying = await cluster.open('a', { ...optionsOf('a'), stateMachine: slow });
      cluster.nodes.push(replaying, await cluster.open('b', optionsOf('b')));
      cluster.partition([replaying]);
      const { client } = new VirtualClient(cluster, ['a', 'b']);
      expect(await client.read('total', local)).toBe(42);
    }));

  it('are served by a stale replica if the client has seen nothing newer', () =>
    VirtualCluster.play(async (cluster) => {
      const { leader, stale, remote, client } = await withStaleReplica(cluster);
      await leader.propose(10);
      remote.reachOnly([stale.id]);
      expect(await client.read('total', local)).toBe(1);
    }));

  it('do not go backwards when the replica restarts', () =>
    VirtualCluster.play(async (cluster) => {
      const storage = memoryStorage();
      await cluster.bootstrap(ids, (id) => ({ serveClients: true, ...(id === 'a' ? { storage } : {}) }));
      const { client } = new VirtualClient(cluster, ids);
      await client.propose(42);
      await cluster.close();
      await cluster.open('a', { storage, serveClients: true });
      const read = client.read('total', { ...local, timeoutMs: 3000 });
      expect([42, 'ReadFailed']).toContain(await read.catch(({ name }) => name));
    }));
});

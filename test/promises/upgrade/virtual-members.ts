import type { Definition, RaftNode } from 'kontiki';
import { expect } from 'vitest';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { current, type Library } from '../libraries.ts';

// The steps of a virtual cluster whose members run a definition with different builds.

export const members = ['a', 'b', 'c'].map((id) => ({ id, address: id }));

/** Runs a script on a cluster for these builds. If one of them is a release, they all share its in-memory network. */
export function play(
  builds: readonly Library[],
  script: (cluster: VirtualCluster) => Promise<void>,
): Promise<void> {
  const { memoryNetwork } = builds.find(({ name }) => name !== current.name) ?? current;
  return VirtualCluster.play((cluster) =>
    script(Object.assign(cluster, { network: memoryNetwork({ clock: cluster.clock, latencyMs: 1 }) })),
  );
}

/** Starts or restarts a member with a definition of this library, on the storage that it had before. */
export async function deploy(
  cluster: VirtualCluster,
  id: string,
  kontiki: Library,
  definition: Definition,
  options: Partial<Pick<Parameters<typeof RaftNode.open>[0], 'serveAdmin' | 'transport'>> = {},
) {
  await cluster.stop(id);
  const { clock, random } = cluster.clientPlatform;
  const storage = cluster.storages.get(id) ?? kontiki.memoryStorage();
  cluster.storages.set(id, storage);
  const node = await kontiki.RaftNode.open({
    id,
    bootstrap: { members },
    storage,
    transport: cluster.network.transport(id),
    stateMachine: definition.create(),
    snapshots: kontiki.snapshotPolicy({ keepEntries: 0 }),
    serveClients: true,
    // Few heartbeats make it cheap to wait for the timers.
    raft: { heartbeatIntervalMs: 500, electionTimeoutMinMs: 2000, electionTimeoutMaxMs: 3000 },
    platform: { clock, random },
    ...options,
  });
  cluster.nodes.push(node as never);
  return node;
}

export async function lead(cluster: VirtualCluster, id: string): Promise<void> {
  await cluster.settle();
  if (cluster.leader.id !== id) await cluster.leader.transferLeadership(id);
  await cluster.settle();
  expect(cluster.leader.id).toBe(id);
}

export async function expectAgreement(cluster: VirtualCluster): Promise<void> {
  await cluster.settle();
  expect(await cluster.leader.checkConsistency()).toMatchObject({ verdict: 'agreed' });
}

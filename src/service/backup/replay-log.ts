import type { Position } from '../../raft/log/entry.ts';
import type { StorageInstance } from '../../storage/contract.ts';
import { configurationOf, type InitialState, writeInitialState } from '../../storage/offline/new-cluster.ts';

export const REPLAY_ID = 'replay';
const CLUSTER_ID = '0'.repeat(16);

/**
 * Fills and closes the storage of a replica that only applies its log. The other voter does not exist, so the replica never leads,
 * appends or fires a timer.
 */
export async function writeForReplay(instance: StorageInstance, state: InitialState): Promise<Position> {
  const { incarnation } = instance.identity;
  const voters = [REPLAY_ID, 'absent'].map((id) => ({ id, address: id, incarnation }));
  const bootstrap = { clusterId: CLUSTER_ID, configuration: configurationOf(voters, state.snapshot) };
  try {
    await instance.adoptCluster(CLUSTER_ID);
    return await writeInitialState(instance, state, bootstrap);
  } finally {
    await instance.close();
  }
}

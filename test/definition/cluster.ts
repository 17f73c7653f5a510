import { VirtualCluster } from '../support/virtual-cluster.ts';

/** Runs a script on three replicas of a definition, in virtual time. */
export function withCluster(definition, script: (cluster: VirtualCluster) => Promise<void>): Promise<void> {
  const cluster = new VirtualCluster(() => definition.create());
  cluster.options = { forwardProposals: true, serveClients: true };
  return cluster.play(async () => {
    await cluster.startAll();
    await script(cluster);
    await cluster.close();
  });
}

/** Restarts replicas with the code of a definition, one at a time. */
export async function deploy(cluster: VirtualCluster, definition, ids = cluster.ids): Promise<void> {
  for (const id of ids) {
    await cluster.start(id, { stateMachine: definition.create() });
    await cluster.settle();
  }
}

/** Restarts a replica with a state machine that must stop it, and returns the error. */
export async function failedStart(cluster: VirtualCluster, id: string, stateMachine) {
  let error: Error | undefined;
  try {
    const node = await cluster.start(id, { stateMachine });
    node.on('stopped', (event) => (error = event.error));
    await cluster.until(() => error !== undefined);
  } catch (thrown) {
    error = thrown;
  }
  await cluster.stop(id);
  return error;
}

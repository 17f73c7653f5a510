import { connect } from 'kontiki/client';
import { VirtualCluster } from '../support/virtual-cluster.ts';
import { notes } from './support.ts';

/** The script gets `as(name, grants)`, which returns a client whose channels have that caller. */
export function play(script, definition = notes, optionsOf = (_cluster, _id) => ({})) {
  const cluster = new VirtualCluster();
  return cluster.play(async () => {
    let named = null;
    await cluster.startAll((id) => {
      const transport = cluster.network.transport(id);
      const serve = transport.serveClients.bind(transport);
      transport.serveClients = (group, accept) =>
        serve(group, (channel) => accept(Object.assign(channel, { caller: named })));
      return {
        transport,
        stateMachine: definition.create(),
        serveClients: true,
        forwardProposals: true,
        ...optionsOf(cluster, id),
      };
    });
    const as = async (name, grants) => {
      named = { name, grants, issuedAt: 0, expiresAt: null };
      const client = connect({
        members: cluster.ids.map((id) => ({ id, address: id })),
        platform: cluster.clientPlatform,
      });
      await client.waitForLeader();
      await cluster.sleep(100);
      return client;
    };
    await script(cluster, as);
    await cluster.close();
  });
}

import { RaftNode } from 'kontiki';
import { connect } from 'kontiki/client';
import { memoryStorage } from 'kontiki/storage';
import { expect, it } from 'vitest';
import { type Node, Total } from '../node/nodes.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';
import { releaseFolder } from './libraries.ts';

const ROUND_TRIP_MS = 20;

// A leader of 0.4.0 that was sent a stream of requests would postpone their reads until the stream ends.
it.for([
  { old: 'a', learner: false, roundTripsMax: 6 },
  { old: 'bc', learner: false, roundTripsMax: 2 },
  { old: 'bc', learner: true, roundTripsMax: 4 },
])(
  'a stream of reads is current and prompt on every member if a leads and $old run 0.4.0 (learner: $learner)',
  async ({ old, learner, roundTripsMax }, context) => {
    const folder = await releaseFolder('0.4.0', context);
    const release = await import(`${folder}/dist/src/index.js`);
    const releaseClient = await import(`${folder}/dist/src/client/index.js`);
    await VirtualCluster.play(async (cluster) => {
      const platform = cluster.clientPlatform;
      const { clock, random } = platform;
      const members = [...'abc'].map((id) => ({ id, address: id }));
      const open = (id: string): Promise<Node> => {
        const transport = cluster.network.transport(id);
        const send = transport.send.bind(transport);
        transport.send = (envelope) => void clock.setTimer(ROUND_TRIP_MS / 2 - 1, () => send(envelope));
        const parts = {
          transport,
          storage: memoryStorage(),
          stateMachine: new Total(),
          platform: { clock, random },
        };
        const options = { ...parts, id, bootstrap: { members }, serveClients: true };
        return (old.includes(id) ? release.RaftNode : RaftNode).open(options);
      };
      cluster.nodes.push(...(await Promise.all([...'abc'].map(open))));
      await cluster.settle();
      if (cluster.leader.id !== 'a') await cluster.leader.transferLeadership('a');
      await cluster.settle();
      if (learner) await cluster.leader.changeMembership({ demote: ['c'] });
      let dials = 0;
      const dial: typeof platform.dial = (...given) => {
        dials += 1;
        return platform.dial(...given);
      };
      const clients = [connect, releaseClient.connect].map((one) =>
        one({ members, platform: { ...platform, dial } }),
      );
      let acknowledged = 0;
      const read = async (reader: Pick<Node, 'read'>): Promise<void> => {
        const [least, beganAt] = [acknowledged, clock.now()];
        expect.soft(await reader.read('')).toBeGreaterThanOrEqual(least);
        expect.soft(Math.round(clock.now() - beganAt)).toBeLessThanOrEqual(roundTripsMax * ROUND_TRIP_MS);
      };
      const calls: Promise<unknown>[] = [];
      for (let count = 0; count < 200; count += 1) {
        calls.push(cluster.leader.propose(1).then((total) => (acknowledged = total)));
        calls.push(...[...cluster.nodes, ...clients].map(read));
        await cluster.sleep(7);
      }
      await Promise.all(calls);
      // A replica of 0.4.0 would close the connection at a request that it does not know.
      expect(dials).toBe(6);
      await Promise.all(clients.map((client) => client.close()));
      await cluster.close();
    });
  },
);

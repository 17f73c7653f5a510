import { expect, it } from 'vitest';
import { extensionIn } from '../../../src/node/negotiation/extension-message.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import type { AcceptClient, ChannelOwner, Dial } from '../../../src/transport/client-channel.ts';
import type { LocalEndpoint, Transport } from '../../../src/transport/contract.ts';
import { Total } from '../../node/nodes.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { current, directions, type Library, loadBoth, loadPrevious } from '../libraries.ts';
import { lead, members } from './virtual-members.ts';

// Members and clients of both builds meet on a carrier that a user has written. Only bytes pass between them.

interface Endpoint {
  readonly kontiki: Library;
  readonly closers: ((reason: string) => void)[];
  local?: LocalEndpoint;
  accept?: AcceptClient;
}

class Carrier {
  readonly #cluster: VirtualCluster;
  readonly #endpoints = new Map<string, Endpoint>();
  drops = (_envelope: Envelope): boolean => false;

  constructor(cluster: VirtualCluster) {
    this.#cluster = cluster;
  }

  async start(id: string, kontiki: Library) {
    await this.#cluster.stop(id);
    const { clock, random } = this.#cluster.clientPlatform;
    const storage = this.#cluster.storages.get(id) ?? kontiki.memoryStorage();
    this.#cluster.storages.set(id, storage);
    const node = await kontiki.RaftNode.open({
      id,
      bootstrap: { members },
      storage,
      transport: this.#transport(id, kontiki),
      stateMachine: new Total(),
      forwardProposals: true,
      serveClients: true,
      platform: { clock, random },
    });
    this.#cluster.nodes.push(node as never);
    return node;
  }

  connect(kontiki: Library) {
    const dial: Dial = ({ id }, _hello, client) => {
      const endpoint = this.#endpoints.get(id);
      let member: ChannelOwner | undefined;
      let isClosed = false;
      const close = (reason: string): void => {
        if (isClosed) return;
        isClosed = true;
        for (const owner of [client, member]) owner?.closed(reason);
      };
      const channelTo = (owner: () => ChannelOwner | undefined) => ({
        queuedBytes: 0,
        send: (bytes: Uint8Array) => this.#later(() => isClosed || owner()?.receive(bytes)),
        close,
      });
      this.#later(() => {
        if (isClosed || endpoint?.accept === undefined) return close('nothing listens');
        endpoint.closers.push(close);
        member = endpoint.accept(channelTo(() => client));
        client.opened({ id, clusterId: null, messageBytesMax: 2 ** 20 });
      });
      return channelTo(() => member);
    };
    return kontiki.connect({ members, platform: { ...this.#cluster.clientPlatform, dial } });
  }

  #transport(id: string, kontiki: Library): Transport {
    const endpoint: Endpoint = { kontiki, closers: [] };
    return {
      address: id,
      open: async (local) => void this.#endpoints.set(id, Object.assign(endpoint, { local })),
      serveClients: (_group, accept) => void Object.assign(endpoint, { accept }),
      send: (envelope) => {
        if (this.drops(envelope)) return;
        const bytes = kontiki.encodeEnvelope(envelope);
        this.#later(() => {
          const peer = this.#endpoints.get(envelope.to.id);
          peer?.local?.receive(peer.kontiki.decodeEnvelope(bytes));
        });
      },
      setPeers() {},
      setIdentity() {},
      stats: () => kontiki.memoryNetwork().transport(id).stats(),
      close: async () => {
        this.#endpoints.delete(id);
        for (const close of endpoint.closers) close('the transport was closed');
      },
    };
  }

  #later(deliver: () => unknown): void {
    this.#cluster.clock.setTimer(1, deliver);
  }
}

it("a cluster on a user's transport is upgraded and goes back, while all members and clients write", async (context) => {
  const previous = await loadPrevious(context);
  await VirtualCluster.play(async (cluster) => {
    const carrier = new Carrier(cluster);
    await Promise.all(members.map(({ id }) => carrier.start(id, previous)));
    const clients = [previous, current].map((kontiki) => carrier.connect(kontiki));
    let total = 0;
    for (const kontiki of [current, previous]) {
      for (const { id } of members) {
        await carrier.start(id, kontiki);
        for (const leader of members) {
          await lead(cluster, leader.id);
          for (const caller of [...cluster.nodes, ...clients]) {
            expect(await caller.propose(1)).toBe(++total);
            expect(await caller.read('total')).toBe(total);
          }
        }
      }
    }
    await Promise.all(clients.map((client) => client.close()));
    await cluster.close();
  });
});

it.for(directions)(
  'a follower of $from forwards to a leader of $to whose first feature reports are lost',
  async (direction, context) => {
    const [follower, leader] = await loadBoth(direction, context);
    await VirtualCluster.play(async (cluster) => {
      const carrier = new Carrier(cluster);
      carrier.drops = ({ message }) => extensionIn(message)?.topic === 'features';
      await Promise.all(members.map(({ id }) => carrier.start(id, id === 'a' ? leader : follower)));
      await lead(cluster, 'a');
      const outcome = cluster.node('b')?.propose(1).catch(String);
      await cluster.sleep(2000);
      carrier.drops = () => false;
      expect(await outcome).toBe(1);
      await cluster.close();
    });
  },
);

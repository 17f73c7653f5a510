import { RaftHost, RaftNode } from 'kontiki';
import { connect } from 'kontiki/client';
import { fileStorage, memoryStorage } from 'kontiki/storage';
import { memoryNetwork, type TransportEvent, tcpTransport } from 'kontiki/transport';
import { describe, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { Total } from '../node/nodes.ts';
import { temporaryFolder } from '../support/folders.ts';
import { eventually } from '../support/waiting.ts';

const alone = [{ id: 'n1', address: 'n1' }];
const group = (members = alone) => ({
  stateMachine: new Total(),
  bootstrap: { members },
  forwardProposals: true,
  serveClients: true,
  raft: { electionTimeoutMinMs: 300, electionTimeoutMaxMs: 600, heartbeatIntervalMs: 50 },
});

/**
 * Opens two hosts, each the only member of its own `default` group, so that they have different cluster ids.
 */
async function hostsOfTwoClusters() {
  const members = (await freePorts(2)).map((port, at) => ({
    id: `n${at + 1}`,
    address: `127.0.0.1:${port}`,
  }));
  const hosts = await Promise.all(
    members.map(async ({ id, address }) => {
      const transport = tcpTransport({ listen: address, reconnect: { toMs: 100 } });
      const host = await RaftHost.open({ id, storage: memoryStorage(), transport });
      await (await host.open('default', group([{ id, address }]))).ready();
      return host;
    }),
  );
  for (const host of hosts) onTestFinished(() => host.close());
  return { members, hosts };
}

it('hosts of different clusters refuse each other in every group', async () => {
  const { members, hosts } = await hostsOfTwoClusters();
  const events: TransportEvent[] = [];
  for (const host of hosts) host.on('transport', (event) => events.push(event));
  await Promise.all(hosts.map((host) => host.open('users', group(members))));
  const first = await eventually(() => events.find(({ kind }) => kind === 'refused' || kind === 'connected'));
  expect(first).toMatchObject({ reason: 'other-cluster' });
});

// The same situation arises if `default` was restored from a backup and one disk was replaced afterwards.
it('hosts from different clusters can share a group and serve its clients once they have removed their original `default` groups', async () => {
  const { members, hosts } = await hostsOfTwoClusters();
  for (const host of hosts) await host.remove('default');
  for (const name of ['users', 'default']) {
    const nodes = await Promise.all(hosts.map((host) => host.open(name, group(members))));
    await Promise.all(nodes.map((node) => node.ready()));
    const client = connect({ members: members.slice(0, 1), group: name });
    onTestFinished(() => client.close());
    expect(await client.propose(7)).toBe(7);
    await nodes[1]?.read('total');
    await nodes[0]?.close();
    expect(await client.read('total', { consistency: 'local' })).toBe(7);
  }
});

describe('a data directory used alternately by single-group (standalone) nodes and multi-group hosts', () => {
  async function folder() {
    const directory = temporaryFolder();
    return () => ({
      id: 'n1',
      storage: fileStorage({ directory }),
      transport: memoryNetwork().transport('n1'),
    });
  }

  it("keeps a standalone node's log intact when a host removes and re-creates another group whose new log would get the same name", async () => {
    const sharedOptions = await folder();
    const node = await RaftNode.open({ ...sharedOptions(), ...group(), group: 'o.2' });
    await node.propose(7);
    await node.close();
    const host = await RaftHost.open(sharedOptions());
    onTestFinished(() => host.close());
    for (let generation = 1; generation <= 2; generation += 1) {
      expect(await (await host.open('o', group())).propose(1)).toBe(1);
      await host.remove('o');
    }
    expect(await (await host.open('o.2', group())).read('total')).toBe(7);
  });

  it('does not give a re-created group the log of another group that is open but not yet bootstrapped', async () => {
    const sharedOptions = await folder();
    const host = await RaftHost.open(sharedOptions());
    onTestFinished(() => host.close());
    await (await host.open('o', group())).propose(1);
    await host.remove('o');
    const notBootstrapped = await host.open('o.2', group([...alone, { id: 'n2', address: 'n2' }]));
    expect(await (await host.open('o', group())).propose(1)).toBe(1);
    await notBootstrapped.close();
    await (await host.open('o.2', group())).propose(7);
    await host.remove('o');
    await host.close();
    const again = await RaftHost.open(sharedOptions());
    onTestFinished(() => again.close());
    expect(await (await again.open('o.2', group())).read('total')).toBe(7);
  });

  it('lets a standalone node reopen its original group after a host has served it, but not a group that the host added', async () => {
    const sharedOptions = await folder();
    const first = await RaftNode.open({ ...sharedOptions(), ...group(), group: 'users' });
    await first.propose(3);
    await first.close();
    const host = await RaftHost.open(sharedOptions());
    for (const name of ['users', 'orders']) await (await host.open(name, group())).propose(4);
    await host.close();
    const node = await RaftNode.open({ ...sharedOptions(), ...group(), group: 'users' });
    expect(await node.read('total')).toBe(7);
    await node.close();
    await expect(RaftNode.open({ ...sharedOptions(), ...group(), group: 'orders' })).rejects.toThrow(
      /Open it with `RaftHost`/,
    );
  });

  it('gets the cluster id of the `default` group at the next start if the host crashed before storing it', async () => {
    const sharedOptions = await folder();
    const { storage } = sharedOptions();
    const adoptedIds: string[] = [];
    const crashing: typeof storage = {
      async open(request) {
        const instance = await storage.open(request);
        instance.adoptCluster = async (clusterId) => {
          adoptedIds.push(clusterId);
          throw new Error('the process ends here');
        };
        return instance;
      },
    };
    const first = await RaftHost.open({ ...sharedOptions(), storage: crashing });
    await first.open('default', group());
    await eventually(() => adoptedIds[0]);
    await first.close();
    const host = await RaftHost.open(sharedOptions());
    const hosted = await host.open('default', group());
    await hosted.propose(7);
    const { clusterId } = hosted.status();
    await host.close();
    const node = await RaftNode.open({ ...sharedOptions(), ...group() });
    onTestFinished(() => node.close());
    expect(await node.read('total')).toBe(7);
    expect(node.status().clusterId).toBe(clusterId);
  });

  it.each([
    ['default', 1, true],
    ['default', 2, false],
    ['users', 1, false],
  ])(
    'lets a standalone node open a group that a host created only if it is `default` and was never re-created (group %s, created %i time(s), allowed: %s)',
    async (name, generations, isAllowed) => {
      const sharedOptions = await folder();
      const host = await RaftHost.open(sharedOptions());
      for (let generation = 1; generation <= generations; generation += 1) {
        if (generation > 1) await host.remove(name);
        await (await host.open(name, group())).propose(7);
      }
      await host.close();
      const opening = RaftNode.open({ ...sharedOptions(), ...group(), group: name });
      if (isAllowed) {
        const node = await opening;
        expect(await node.read('total')).toBe(7);
        await node.close();
      } else await expect(opening).rejects.toThrow(/Open it with `RaftHost`/);
      const again = await RaftHost.open(sharedOptions());
      onTestFinished(() => again.close());
      expect(await (await again.open(name, group())).read('total')).toBe(7);
    },
  );
});

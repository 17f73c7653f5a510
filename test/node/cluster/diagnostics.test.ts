import { describe, expect, it } from 'vitest';
import { RaftHost } from '../../../src/index.ts';
import { noticeIn } from '../../../src/node/membership/notices.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { type Node, type Options, Total } from '../nodes.ts';

const list = (...ids: string[]) => ids.map((id) => ({ id, address: id }));
const ids = ['n1', 'n2', 'n3'];
const bootstrap = { members: list(...ids) };
const neither = { bootstrap: undefined };
const joining = (...seeds: string[]) => ({ ...neither, join: { seeds: list(...seeds) } });

/** Servers in virtual time. Each keeps its storage across restarts, and by default has the list `bootstrap`. */
class Servers extends VirtualCluster {
  override options = { bootstrap, join: undefined };
  readonly byAddress = new Map<string, Node>();

  async startEach(ids: readonly string[], options: Partial<Options> = {}): Promise<void> {
    for (const id of ids) await this.start(id, options);
  }

  override async stop(...ids: string[]): Promise<void> {
    for (const id of ids) await super.stop(id);
  }

  wipe(...ids: string[]): void {
    for (const id of ids) this.storages.delete(id);
  }

  /** Replaces a storage as quarantine does: with an empty one that keeps the cluster id. */
  async quarantine(id: string, clusterId: string): Promise<void> {
    const storage = memoryStorage();
    const fresh = await storage.open({ id });
    await fresh.adoptCluster(clusterId);
    await fresh.close();
    const putAside = { directory: 'damaged-1', why: 'the hard state is missing' };
    this.storages.set(id, {
      open: async (request) =>
        new Proxy(await storage.open(request), {
          get: (instance, name) => {
            const value = Reflect.get(instance, name);
            if (name === 'identity') return { ...value, putAside };
            return typeof value === 'function' ? value.bind(instance) : value;
          },
        }),
    });
  }

  override async open(address: string, options: Partial<Options>): Promise<Node> {
    const node = await super.open(address, options);
    this.byAddress.set(address, node);
    return node;
  }

  /** Finds a server by its address, because two servers can have the same id. */
  override node(address: string): Node {
    return this.byAddress.get(address) as Node;
  }

  /** Returns the explanation with which `waitForLeader` times out. A proposal and the status must give it too. */
  async why(address: string): Promise<string> {
    const node = this.node(address);
    const messageOf = (call: Promise<unknown>) => call.then(String, ({ message }: Error) => message);
    const [waited, proposed] = await Promise.all([
      messageOf(node.waitForLeader({ timeoutMs: 4000 })),
      messageOf(node.propose(1, { whenNoLeader: 'wait', timeoutMs: 4000 })),
    ]);
    const why = String(node.status().notReady).replace('no leader is known: ', '');
    expect([waited, proposed]).toEqual([expect.stringContaining(why), expect.stringContaining(why)]);
    return why;
  }

  /** Waits until the servers are ready members of one cluster, and returns its id. */
  async formed(addresses: readonly string[] = ids): Promise<string> {
    const nodes = addresses.map((address) => this.node(address));
    await Promise.all(nodes.map((node) => node.ready({ timeoutMs: 30_000 })));
    const clusterIds = new Set(nodes.map((node) => node.status().clusterId));
    expect(clusterIds.size).toBe(1);
    return String([...clusterIds][0]);
  }
}

function story(name: string, script: (servers: Servers) => Promise<unknown>): void {
  it(name, () => {
    const servers = new Servers();
    return servers.play(async () => void (await script(servers).finally(() => servers.close())));
  });
}

describe('the replicas name what blocks a bootstrap, and their advice ends it, when', () => {
  story('nothing does, in which case they send no notices', async (servers) => {
    await servers.startEach(ids);
    await servers.formed();
    expect(servers.sent.filter(noticeIn)).toEqual([]);
  });

  story('a member is down', async (servers) => {
    await servers.startEach(['n1', 'n2']);
    expect(await servers.why('n1')).toMatch(/no response yet from n3$/);
    expect(await servers.why('n2')).toMatch(/n1 has not bootstrapped a cluster yet, because of n3 /);
    await servers.start('n3');
    await servers.formed();
  });

  story('one list has another address', async (servers) => {
    await servers.startEach(['n1', 'n2']);
    await servers.start('n3', {
      bootstrap: { members: [...list('n1'), { id: 'n2', address: 'x' }, ...list('n3')] },
    });
    expect(await servers.why('n1')).toMatch(/n3 and this .* \(entry 2 is n2 at x there, and n2 at n2 here\)/);
    expect(await servers.why('n2')).toMatch(/because of n3 /);
    expect(await servers.why('n3')).toMatch(/n1 and this .* give all members the same `bootstrap` list/);
    await servers.start('n3');
    await servers.formed();
  });

  story('each list begins with the other member, so that none coordinates', async (servers) => {
    await servers.start('n1', { bootstrap: { members: list('n2', 'n1') } });
    await servers.start('n2', { bootstrap: { members: list('n1', 'n2') } });
    expect(await servers.why('n1')).toMatch(/n2 has no data, and waits for n1 .* same `bootstrap` list/);
    await servers.start('n1', { bootstrap: { members: list('n1', 'n2') } });
    await servers.formed(['n1', 'n2']);
  });

  story('a stranger lists the bootstrap node', async (servers) => {
    await servers.start('n9', { bootstrap: { members: list('n9', 'n1') } });
    await servers.startEach(['n1', 'n2']);
    await servers.sleep(1000);
    await servers.start('n3');
    expect(await servers.why('n1')).toMatch(/n9 and this replica were given different bootstrap lists/);
    await servers.stop('n9');
    await servers.formed();
  });

  story('a member has `join`', async (servers) => {
    await servers.startEach(['n1', 'n2']);
    await servers.start('n3', joining('n1'));
    const advice =
      "n3 has no data, and was opened with `join`: restart n3 with this replica's `bootstrap` list";
    expect(await servers.why('n1')).toBe(`cluster not bootstrapped yet: ${advice}`);
    expect(servers.node('n1').status().bootstrap?.obstacles).toMatchObject([{ id: 'n3', reason: 'joining' }]);
    expect(await servers.why('n2')).toContain(advice);
    expect(await servers.why('n3')).toMatch(/n1 has not bootstrapped a cluster yet, because of n3/);
    await servers.stop('n3');
    expect(await servers.why('n1')).toMatch(/: no response yet from n3$/);
    await servers.start('n3');
    await servers.formed();
  });

  story('the bootstrap node has neither option, which the others may have', async (servers) => {
    await servers.start('n2');
    await servers.startEach(['n1', 'n3'], neither);
    expect(await servers.why('n1')).toMatch(/it was opened with neither `bootstrap` nor `join`/);
    expect(await servers.why('n2')).toMatch(
      /n1 has no data, and was opened with neither .*: restart n1 with/,
    );
    await servers.start('n1');
    await servers.formed();
  });

  story('a member belongs to an unrelated cluster', async (servers) => {
    await servers.start('n3', { bootstrap: { members: list('n3') } });
    const other = await servers.formed(['n3']);
    await servers.start('n1');
    await servers.sleep(1000);
    await servers.start('n2');
    expect(await servers.why('n1')).toMatch(
      new RegExp(`n3 of the existing cluster ${other}.* stop those servers`),
    );
    expect(await servers.why('n2')).toMatch(/n1 has no data, but is known to n3 of an existing cluster/);
    await servers.stop('n3');
    servers.wipe('n3');
    await servers.startEach(ids);
    expect(await servers.formed()).not.toBe(other);
  });

  story('a member was contacted by an old cluster that the bootstrap node never saw', async (servers) => {
    await servers.startEach(['old', 'n2'], { bootstrap: { members: list('old', 'n2') } });
    await servers.formed(['old', 'n2']);
    await servers.stop('n2');
    servers.wipe('n2');
    await servers.startEach(['n2', 'n3']);
    await servers.sleep(4000);
    await servers.stop('old');
    await servers.start('n1');
    const advice = /n2 has no data, but is known to old of an existing cluster: .* then restart n2$/;
    expect(await servers.why('n1')).toMatch(advice);
    expect(await servers.why('n3')).toMatch(advice);
    await servers.start('n2');
    await servers.formed();
  });

  story('the storage of one member is left over', async (servers) => {
    await servers.startEach(ids);
    const old = await servers.formed();
    await servers.stop(...ids);
    servers.wipe('n1', 'n2');
    await servers.startEach(ids);
    expect(await servers.why('n1')).toMatch(/known to n3 .* then restart this replica and n2$/);
    expect(await servers.why('n3')).toMatch(
      /last copy, so keep it.*stop n3, move its directory aside, and then restart n1, n2, n3/,
    );
    await servers.stop('n3');
    servers.wipe('n3');
    await servers.startEach(ids);
    expect(await servers.formed()).not.toBe(old);
  });

  story(
    'all were quarantined and the first is wiped, and the others keep their identity',
    async (servers) => {
      const clusterId = '00000000000000cc';
      for (const id of ids) await servers.quarantine(id, clusterId);
      const quarantines: string[] = [];
      for (const id of ids) (await servers.start(id)).on('storage-quarantined', () => quarantines.push(id));
      expect(await servers.why('n2')).toMatch(
        /^this replica lost .*: n1 lost .*; n3 lost .*`kontiki recover`/,
      );
      const { incarnation } = servers.node('n2').status();
      servers.wipe('n1');
      await servers.start('n1');
      await servers.sleep(4000);
      expect(servers.node('n2').status()).toMatchObject({ clusterId, incarnation });
      expect(quarantines).toEqual(ids);
      expect(await servers.why('n1')).toMatch(/n2 lost its durable state.* move their directories aside/);
      await servers.stop(...ids);
      servers.wipe(...ids);
      await servers.startEach(ids);
      await servers.formed();
    },
  );

  story('the bootstrap node has another group', async (servers) => {
    await servers.startEach(['n2', 'n3']);
    await servers.start('n1', { group: 'defualt' });
    expect(await servers.why('n1')).toMatch(/n2 serves group default, but this replica serves defualt/);
    expect(servers.node('n1').status().clusterId).toBeNull();
    expect(await servers.why('n2')).toMatch(
      /^n1 serves group defualt, .*: give all members the same `group`/,
    );
    await servers.start('n1');
    await servers.formed();
  });

  story('a host has not opened the group', async (servers) => {
    const { clock, random } = servers.clientPlatform;
    const platform = { clock, random };
    const transport = servers.network.transport('n3');
    let peers = 0;
    const setPeers = transport.setPeers.bind(transport);
    transport.setPeers = (listed) => {
      peers = listed.length;
      setPeers(listed);
    };
    const host = await RaftHost.open({ id: 'n3', storage: memoryStorage(), transport, platform });
    await servers.startEach(['n1', 'n2']);
    for (const id of ['n1', 'n2']) {
      expect(await servers.why(id)).toMatch(/n3 is a host that has not opened group default: open the group/);
    }
    await servers.stop('n1', 'n2');
    await servers.sleep(2100);
    expect(peers).toBe(0);
    await servers.startEach(['n1', 'n2']);
    servers.byAddress.set('n3', await host.open('default', { stateMachine: new Total(), bootstrap }));
    await servers.formed();
    await host.close();
  });
});

describe('the bootstrap node does not blame a member that', () => {
  story('has neither option, and still waits for an existing cluster to contact it', async (servers) => {
    const obstacles: unknown[] = [];
    (await servers.start('n1')).on('bootstrap-waiting', (event) =>
      obstacles.push(...(event.obstacles ?? [])),
    );
    await servers.start('n2');
    await servers.sleep(5000);
    const transport = servers.network.transport('n3');
    Object.defineProperty(transport, 'callsAgainWithinMs', { value: 5000 });
    await servers.start('n3', { ...neither, transport });
    expect(await servers.why('n2')).toMatch(/because of n3 \(see the status of n1\)$/);
    await servers.formed();
    expect(obstacles).toEqual([]);
  });

  story('has the same list, but whose answers are lost', async (servers) => {
    const transport = servers.network.transport('n2');
    const send = transport.send.bind(transport);
    transport.send = (envelope) => void (envelope.message.kind === 'BootstrapAnswer' || send(envelope));
    await servers.start('n2', { transport });
    await servers.startEach(['n1', 'n3']);
    expect(await servers.why('n1')).toBe('cluster not bootstrapped yet: no response yet from n2');
  });
});

describe('a replica says why it is not admitted when', () => {
  story('its seeds have no cluster or are down, with at most one notice per request', async (servers) => {
    await servers.start('n5', neither);
    await servers.start('n4', joining('n5', 'n6'));
    expect(await servers.why('n4')).toMatch(/n5 has no data, .* neither .*; no response from n6 at n6/);
    const requests = servers.sent.filter(({ kind }) => kind === 'JoinRequest').length;
    expect(servers.sent.filter(noticeIn)).toHaveLength(requests / 2);
  });

  story('its seed serves another group', async (servers) => {
    await servers.start('n1', { bootstrap: { members: list('n1') } });
    await servers.start('n4', { ...joining('n1'), group: 'defualt' });
    expect(await servers.why('n4')).toMatch(/^n1 serves group default, but this replica serves defualt/);
    await servers.start('n4', joining('n1'));
    await servers.node('n1').changeMembership({ add: [{ id: 'n4' }] });
    await servers.formed(['n1', 'n4']);
  });

  story('it advertises a wrong address', async (servers) => {
    await servers.start('n1', { bootstrap: { members: list('n1') } });
    await servers.start('n4', { ...joining('n1'), address: 'x' });
    expect(await servers.why('n4')).toMatch(/from n1 at n1, which must be able to reach this replica at x/);
  });

  story('the leader that answered it has lost its quorum', async (servers) => {
    await servers.startEach(ids);
    await servers.formed();
    await servers.start('n4', joining('n3'));
    expect(await servers.why('n4')).toMatch(/once an operator calls changeMembership$/);
    await servers.stop('n1', 'n2');
    await servers.sleep(2000);
    expect(await servers.why('n4')).toMatch(/n3 belongs to cluster \w+, but is not its leader/);
  });

  story('a running member has its id', async (servers) => {
    await servers.startEach(ids);
    await servers.formed();
    await servers.start('n4', { ...joining('n1', 'n3'), id: 'n2' });
    expect(await servers.why('n4')).toMatch(/the same id is still running: stop that one/);
    await servers.stop('n2');
    await servers.formed(['n1', 'n3', 'n4']);
  });

  story(
    'it was invited, and advises emptying its storage only once no bootstrap can explain the wait',
    async (servers) => {
      const storage = memoryStorage();
      const instance = await storage.open({ id: 'n2' });
      await instance.adoptCluster('00000000000000cc');
      await instance.close();
      await servers.start('n2', { storage });
      await servers.sleep(20_000);
      expect(await servers.why('n2')).toMatch(/has not admitted it yet$/);
      await servers.sleep(20_000);
      expect(await servers.why('n2')).toMatch(
        /no response from n1 .* no longer exists, stop this replica, move its directory aside/,
      );
    },
  );
});

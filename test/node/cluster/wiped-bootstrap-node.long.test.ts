import { describe, expect, it } from 'vitest';
import { freePorts } from '../../../lab/worlds/world/processes/free-ports.ts';
import { newClusterId } from '../../../src/node/membership/cluster-id.ts';
import { nodeRandom } from '../../../src/platform/system/node-random.ts';
import { memoryStorage, type Storage } from '../../../src/storage/index.ts';
import { tcpTransport } from '../../../src/transport/tcp/transport.ts';
import { cutLinks, linksBetween } from '../../support/cluster.ts';
import { electedAmong } from '../../support/replicas.ts';
import { until } from '../../support/waiting.ts';
import { type Node, Nodes, next, type Options } from '../nodes.ts';

const nodes = Nodes.perTest();

const list = (...ids: string[]) => ids.map((id) => ({ id, address: id }));

/** Bootstraps a cluster with the initial members, then adds the joiners. */
async function grownCluster(initialMembers: readonly string[], joiners: readonly string[]) {
  const { nodes: first, leader } = await nodes.bootstrap(initialMembers);
  await leader.propose(5);
  const join = { seeds: list(...initialMembers) };
  const later = await Promise.all(joiners.map((id) => nodes.open({ id, join })));
  await leader.changeMembership({ add: joiners.map((id) => ({ id })) });
  await until(() => [...first, ...later].every((node) => node.status().appliedIndex >= 3));
  return { first, later };
}

const isVoterAgain = (node: Node): boolean => {
  const { configuration, incarnation, leader } = node.status();
  return leader !== null && configuration.voters.some((voter) => voter.incarnation === incarnation);
};

describe('the node that created a cluster (bootstrap node), restarted with an empty disk and its original options,', () => {
  it('rejoins the cluster that it bootstrapped alone instead of creating a second one', async () => {
    const { first, later } = await grownCluster(['n1'], ['n2', 'n3']);
    const clusterId = first[0]?.status().clusterId;
    await first[0]?.close();
    const restarted = await nodes.open({ id: 'n1', bootstrap: { members: list('n1') } });
    const { knownBy = [] } = await next(restarted, 'bootstrap-waiting');
    expect(knownBy).toContainEqual({ id: 'n2', clusterId });
    expect(restarted.status().bootstrap?.knownBy).toEqual(knownBy);
    await until(() => isVoterAgain(restarted));
    expect(restarted.status().clusterId).toBe(clusterId);
    expect(await restarted.read('')).toBe(5);
    const leading = await electedAmong(later);
    expect(leading.status().configuration.voters).toHaveLength(3);
  });

  it('creates no second cluster when too few members remain to readmit it, and reports those members', async () => {
    const { first, later } = await grownCluster(['n1'], ['n2']);
    await first[0]?.close();
    const restarted = await nodes.open({ id: 'n1', bootstrap: { members: list('n1') } });
    await until(() => restarted.status().bootstrap?.knownBy?.[0]?.id === 'n2');
    // The node asks the remaining member, which has no quorum and can only report the request in its status.
    await until(() => later[0]?.status().newcomers[0]?.id === 'n1');
    await later[0]?.close();
    expect(restarted.status()).toMatchObject({ clusterId: null, role: 'follower', lastIndex: 0 });
    await expect(restarted.read('', { timeoutMs: 500 })).rejects.toThrow(/the read did not finish/);
  });

  it('creates no second cluster with other wiped members while nodes that joined later still have the data', async () => {
    const { first, later } = await grownCluster(['n1', 'n2'], ['n3', 'n4', 'n5']);
    const clusterId = first[0]?.status().clusterId;
    await Promise.all(first.map((node) => node.close()));
    const members = list('n1', 'n2');
    const restarted = await Promise.all(['n1', 'n2'].map((id) => nodes.open({ id, bootstrap: { members } })));
    await until(() => restarted.every(isVoterAgain));
    expect([...restarted, ...later].map((node) => node.status().clusterId)).toEqual(Array(5).fill(clusterId));
  });

  it('creates no second cluster over TCP, where the others must first reconnect to it', async () => {
    const ids = ['n1', 'n2', 'n3'];
    const ports = await freePorts(ids.length);
    const addressOf = (id: string): string => `127.0.0.1:${ports[ids.indexOf(id)]}`;
    const open = (id: string, entry: Pick<Options, 'bootstrap' | 'join'>): Promise<Node> =>
      nodes.open({
        id,
        ...entry,
        transport: tcpTransport({ listen: addressOf(id), reconnect: { fromMs: 200, toMs: 400 } }),
      });
    const bootstrapNode = [{ id: 'n1', address: addressOf('n1') }];
    const first = await open('n1', { bootstrap: { members: bootstrapNode } });
    await first.waitForLeader();
    await first.propose(5);
    const { clusterId } = first.status();
    const others = await Promise.all(['n2', 'n3'].map((id) => open(id, { join: { seeds: bootstrapNode } })));
    await first.changeMembership({ add: [{ id: 'n2' }, { id: 'n3' }] });
    await first.close();
    await until(() => others.some((node) => node.status().role === 'leader'));
    const restarted = await open('n1', { bootstrap: { members: bootstrapNode } });
    await until(() => isVoterAgain(restarted));
    expect(restarted.status().clusterId).toBe(clusterId);
    expect(await restarted.read('')).toBe(5);
  });
});

describe('the node that created a cluster (bootstrap node), if it lost its disk before the cluster had a leader,', () => {
  it('bootstraps a new cluster, and the members that adopted the first cluster id give it up', async () => {
    const members = list('n1', 'n2', 'n3');
    const open = (id: string): Promise<Node> => nodes.open({ id, bootstrap: { members } });
    // The others adopt the cluster id from the pre-vote request, and the election gets no further.
    const transport = nodes.network.transport('n1');
    const send = transport.send.bind(transport);
    transport.send = (envelope) => envelope.message.kind === 'RequestVote' || send(envelope);
    const [bootstrapNode, ...others] = await Promise.all([
      nodes.open({ id: 'n1', bootstrap: { members }, transport }),
      open('n2'),
      open('n3'),
    ]);
    await until(() => others.every((node) => node.status().clusterId !== null));
    const lost = others[0]?.status().clusterId;
    expect(others.map((node) => node.status().lastIndex)).toEqual([0, 0]);
    await bootstrapNode?.close();
    const all = [await open('n1'), ...others];
    await until(() => all.every((node) => node.status().leader !== null));
    expect(new Set(all.map((node) => node.status().clusterId)).size).toBe(1);
    expect(all[0]?.status().clusterId).not.toBe(lost);
  });
});

describe('a replica whose storage is left over from a different cluster than that of its peers', () => {
  it('reports the mismatch in its status, and its peers report which replica holds the other cluster', async () => {
    const members = list('n1', 'n2', 'n3');
    const storage = memoryStorage();
    const { nodes: before } = await nodes.bootstrap(['n1', 'n2', 'n3'], (id) =>
      id === 'n1' ? { storage } : {},
    );
    const clusterId = before[0]?.status().clusterId;
    await Promise.all(before.map((node) => node.close()));
    const open = (id: string, options: Partial<Options> = {}): Promise<Node> =>
      nodes.open({ id, bootstrap: { members }, ...options });
    const [leftover, other] = await Promise.all([open('n1', { storage }), open('n2'), open('n3')]);
    const waitForNotReady = (node: Node, text: string) =>
      until(() => node.status().notReady?.includes(text) === true);
    await waitForNotReady(
      leftover,
      `belongs to cluster ${clusterId}, but that cluster's data is missing on n2, n3`,
    );
    await waitForNotReady(other, `is known to n1 of the existing cluster ${clusterId}`);
  });
});

describe('a replica of another group that starts at the address of a stopped member', () => {
  it("is not admitted to that member's cluster, and can create its own once that cluster's servers are stopped and it is restarted", async () => {
    const members = list('n1', 'n2', 'n3');
    const { nodes: others } = await nodes.bootstrap(['n1', 'n2', 'n3'], () => ({ group: 'counters' }));
    const clusterId = others[0]?.status().clusterId;
    await others[0]?.close();
    const storage = memoryStorage();
    const open = (id: string, given = memoryStorage()): Promise<Node> =>
      nodes.open({ id, bootstrap: { members }, group: 'theatre', storage: given });
    const stray = await open('n1', storage);
    await until(() => stray.status().bootstrap?.knownBy?.[0]?.clusterId === clusterId);
    // Wait longer than the others would take to replace an unresponsive member with an admitted one.
    await expect(stray.waitForLeader({ timeoutMs: 1_500 })).rejects.toThrow(
      'Only if that cluster is unwanted, stop those servers',
    );
    expect(stray.status()).toMatchObject({ clusterId: null, lastIndex: 0 });
    await Promise.all([stray, ...others].map((node) => node.close()));
    const newCluster = await Promise.all([open('n1', storage), open('n2'), open('n3')]);
    await Promise.all(newCluster.map((node) => node.waitForLeader()));
    expect(newCluster[0]?.status().clusterId).not.toBe(clusterId);
  });
});

/**
 * Creates the storage of a replica that was killed after persisting its cluster id but before its first term
 * or entry.
 */
async function adopted(id: string, given?: string) {
  const storage = memoryStorage();
  const instance = await storage.open({ id });
  const clusterId = given ?? newClusterId(instance.identity.incarnation, nodeRandom());
  await instance.adoptCluster(clusterId);
  await instance.close();
  return { storage, clusterId };
}

describe('a bootstrap node that was killed after persisting the cluster id but before the first entry', () => {
  it('completes the bootstrap of a single-node cluster under that id', async () => {
    const { storage, clusterId } = await adopted('n1');
    const node = await nodes.open({ id: 'n1', bootstrap: { members: list('n1') }, storage });
    await node.waitForLeader();
    expect(node.status().clusterId).toBe(clusterId);
  });

  it.each([
    { those: 'have no cluster id yet', adopters: [] },
    { those: 'have adopted that id', adopters: ['n2', 'n3'] },
  ])('completes the bootstrap under that id with members that $those', async ({ adopters }) => {
    const members = list('n1', 'n2', 'n3');
    const bootstrapNode = await adopted('n1');
    const storageOf = async (id: string): Promise<Storage> => {
      if (id === 'n1') return bootstrapNode.storage;
      return adopters.includes(id) ? (await adopted(id, bootstrapNode.clusterId)).storage : memoryStorage();
    };
    const open = async (id: string): Promise<Node> =>
      nodes.open({ id, bootstrap: { members }, storage: await storageOf(id) });
    const all = await Promise.all(members.map(({ id }) => open(id)));
    await until(() => all.every((node) => node.status().leader !== null));
    expect(all.map((node) => node.status().clusterId)).toEqual(Array(3).fill(bootstrapNode.clusterId));
    expect(all.map((node) => node.status().bootstrap)).toEqual([undefined, undefined, undefined]);
  });
});

describe('the node that created a cluster (bootstrap node), if it lost its disk and was killed while being readmitted,', () => {
  it('does not become leader on its own while partitioned, and rejoins once the partition heals', async () => {
    const { first, later } = await grownCluster(['n1'], ['n2', 'n3']);
    const clusterId = first[0]?.status().clusterId ?? '';
    await first[0]?.close();
    const heal = cutLinks(nodes.network, linksBetween(['n1'], ['n2', 'n3']));
    const { storage } = await adopted('n1', clusterId);
    const restarted = await nodes.open({ id: 'n1', bootstrap: { members: list('n1') }, storage });
    await expect(restarted.waitForLeader({ timeoutMs: 1_000 })).rejects.toThrow(
      `cluster ${clusterId} invited this replica, but has not admitted it yet`,
    );
    expect(restarted.status()).toMatchObject({ role: 'follower', term: 0, lastIndex: 0 });
    heal();
    await until(() => isVoterAgain(restarted));
    expect(await restarted.read('')).toBe(5);
    expect([restarted, ...later].map((node) => node.status().clusterId)).toEqual(Array(3).fill(clusterId));
  });

  it('bootstraps a cluster with a new id once all other listed members report empty logs', async () => {
    const another = '00000000000000cc';
    const members = list('n1', 'n2', 'n3');
    const open = async (id: string): Promise<Node> => {
      const { storage } = await adopted(id, another);
      return nodes.open({ id, bootstrap: { members }, storage });
    };
    const all = await Promise.all(members.map(({ id }) => open(id)));
    await until(() => all.every((node) => node.status().leader !== null));
    expect(new Set(all.map((node) => node.status().clusterId)).size).toBe(1);
    expect(all[0]?.status().clusterId).not.toBe(another);
  });
});

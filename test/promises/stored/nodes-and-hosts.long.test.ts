import { join } from 'node:path';
import { RaftHost, RaftNode, type SessionToken } from 'kontiki';
import { type FileStorageOptions, fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { describe, expect, it } from 'vitest';
import { kontiki } from '../../support/cli.ts';
import { closedLater } from '../libraries.ts';
import { Recording } from '../recordings.ts';
import { Bank, type Transfer } from './bank.ts';

/** The directories of one cluster of single nodes or hosts, in the folder `name`. */
interface Deployment {
  readonly name: string;
  readonly isHost: boolean;
  readonly storage: Omit<FileStorageOptions, 'directory'>;
  readonly ids: readonly string[];
  readonly groups: Record<string, Contents & { readonly incarnations: readonly string[] }>;
  /** The incarnations that the replicas of each removed group had. */
  readonly removed: Record<string, readonly string[]>;
}

interface Contents {
  readonly balance: number;
  /** Sessions whose tokens date from before their commands, so that these are sent again as retries. */
  readonly sessions: readonly { token: SessionToken; commands: readonly Transfer[]; answers: unknown[] }[];
}

type Node = RaftNode<Transfer, number, string, number>;

const recordings = [new Recording('0.1.0-2', 'directories'), ...Recording.since('0.11.0', 'deployments')];

describe.for(recordings)('$release', (recording) => {
  const { deployments, backup }: { deployments: Deployment[]; backup: Contents } = recording.recorded;

  it.for(deployments)('$name verifies, and opens with its groups and sessions', async (deployment) => {
    const folder = recording.copyOf(deployment.name);
    const { code, out } = await kontiki('verify', ...deployment.ids.map((id) => join(folder, id)));
    expect(code, out).toBe(0);
    await checkDeployment(folder, deployment);
  });

  it('a backup of a hosted group becomes a cluster that has its sessions', async () => {
    const node = await RaftNode.open({
      id: 'n1',
      group: 'orders',
      storage: fileStorage({ directory: await recording.restore('orders.backup') }),
      transport: memoryNetwork().transport('n1:1'),
      ...nodeOptions(),
    });
    await closedLater(node).waitForLeader();
    await checkContents([node], backup);
  });
});

/** Opens a deployment, checks its contents, adds to them and closes it. */
async function checkDeployment(folder: string, deployment: Deployment): Promise<void> {
  const { name, isHost, storage, ids, groups, removed } = deployment;
  const network = memoryNetwork();
  const places = ids.map((id) => ({
    id,
    storage: fileStorage({ directory: join(folder, id), ...storage }),
    transport: network.transport(id),
  }));
  const hosts = isHost ? await Promise.all(places.map((place) => RaftHost.open(place))) : [];
  const bootstrap = { members: ids.map((id) => ({ id, address: id })) };
  const opened: Node[] = [];
  const open = async (group: string): Promise<[Node, ...Node[]]> => {
    const options = () => ({ ...nodeOptions(), bootstrap });
    const nodes = await Promise.all(
      isHost
        ? hosts.map((host) => host.open(group, options()))
        : places.map((place) => RaftNode.open({ ...place, ...options() })),
    );
    opened.push(...nodes);
    await Promise.all(nodes.map((node) => node.waitForLeader()));
    return nodes as [Node, ...Node[]];
  };
  const checkKept = async ([group, contents]: [string, Deployment['groups'][string]]): Promise<void> => {
    const nodes = await open(group);
    await checkContents(nodes, contents);
    expect(nodes.map((node) => node.status())).toMatchObject(
      contents.incarnations.map((incarnation) => ({ incarnation, damage: null })),
    );
    const session = await nodes[0].session();
    expect(await session.propose({ account: 'visits', amount: 1 }), `${name} ${group}`).toBe(1);
  };
  const checkRemoved = async ([group, incarnations]: [string, readonly string[]]): Promise<void> => {
    const nodes = await open(group);
    for (const node of nodes) expect(incarnations).not.toContain(node.status().incarnation);
    const session = await nodes[0].session();
    expect(await session.propose({ account: 'ada', amount: 1 }), 'a removed group starts empty').toBe(1);
    await nodes[0].snapshot();
    await Promise.all(hosts.map((host) => host.remove(group)));
  };
  try {
    await Promise.all([
      ...Object.entries(groups).map(checkKept),
      ...Object.entries(removed).map(checkRemoved),
    ]);
  } finally {
    await Promise.all((isHost ? hosts : opened).map((one) => one.close()));
  }
}

/** An election needs several syncs in a row, so the timeouts allow for a disk that other tests keep busy. */
const nodeOptions = () => ({
  stateMachine: new Bank(),
  forwardProposals: true,
  requestTimeoutMs: 60_000,
  raft: { electionTimeoutMinMs: 2000, electionTimeoutMaxMs: 3000, heartbeatIntervalMs: 200 },
});

async function checkContents(
  nodes: readonly [Node, ...Node[]],
  { balance, sessions }: Contents,
): Promise<void> {
  for (const { token, commands, answers } of sessions) {
    const session = await nodes[0].session({ resume: token });
    const retries = commands.map((command) => session.propose(command).catch((error: unknown) => error));
    expect(await Promise.all(retries)).toMatchObject(answers);
  }
  for (const node of nodes) expect(await node.read('ada')).toBe(balance);
}

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { RaftNode, SessionToken } from 'kontiki';
import type { FileStorageOptions } from 'kontiki/storage';
import { expect, onTestFinished } from 'vitest';
import type { Library } from './libraries.ts';
import { Bank, type Transfer } from './stored/bank.ts';

/** What `test/fixtures/0.1.0-2/write-directories.mjs` wrote. */
export interface Recorded {
  readonly deployments: readonly Deployment[];
  readonly backup: Contents;
}

/** The directories of one cluster of single nodes or hosts, in the folder `name`. */
export interface Deployment {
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

export async function temporaryFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-directories-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

/**
 * Opens a deployment, checks its contents, adds to them and closes it.
 *
 * @param visit - 1 at the first call for these directories, 2 at the second, and so on.
 */
export async function checkDeployment(
  kontiki: Library,
  folder: string,
  deployment: Deployment,
  visit: number,
): Promise<void> {
  const { name, isHost, storage, ids, groups, removed } = deployment;
  const network = kontiki.memoryNetwork();
  const places = ids.map((id) => ({
    id,
    storage: kontiki.fileStorage({ directory: join(folder, name, id), ...storage }),
    transport: network.transport(id),
  }));
  const hosts = isHost ? await Promise.all(places.map((place) => kontiki.RaftHost.open(place))) : [];
  const bootstrap = { members: ids.map((id) => ({ id, address: id })) };
  const opened: Node[] = [];
  const open = async (group: string): Promise<[Node, ...Node[]]> => {
    const options = () => ({ ...nodeOptions(), bootstrap });
    const nodes = await Promise.all(
      isHost
        ? hosts.map((host) => host.open(group, options()))
        : places.map((place) => kontiki.RaftNode.open({ ...place, ...options() })),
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
    expect(await session.propose({ account: 'visits', amount: 1 }), `${name} ${group}`).toBe(visit);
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

/** Restores the backup in `folder` as a cluster of one replica, and checks its contents. */
export async function checkBackup(kontiki: Library, folder: string, contents: Contents): Promise<void> {
  const out = join(await temporaryFolder(), 'restored');
  await kontiki.restoreBackup({
    backup: join(folder, 'orders.backup'),
    out,
    members: [{ id: 'n1', address: 'n1:1' }],
  });
  const node = await kontiki.RaftNode.open({
    id: 'n1',
    group: 'orders',
    storage: kontiki.fileStorage({ directory: join(out, 'n1') }),
    transport: kontiki.memoryNetwork().transport('n1:1'),
    ...nodeOptions(),
  });
  onTestFinished(() => node.close());
  await node.waitForLeader();
  await checkContents([node], contents);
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

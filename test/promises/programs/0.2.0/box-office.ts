import {
  type AdminCallEvent,
  type Cursor,
  type Delivery,
  type Leadership,
  RaftHost,
  RaftNode,
  type RaftNodeOptions,
  type SubscribeOptions,
  scalingSnapshotPolicy,
} from 'kontiki';
import {
  type Admin,
  type AdminOptions,
  type Client,
  connectAdmin,
  connectRouter,
  type Router,
} from 'kontiki/client';
import { memoryStorage, type Storage } from 'kontiki/storage';
import type { MemoryNetwork } from 'kontiki/transport';
import { OwnSeats, type Released, type Reservation, type Seats } from './stores.ts';

// Servers and clients of the reservation service, with the options and calls that the third release added.

export type Office = RaftNode<Reservation, number, string, string | null>;
export type OfficeClient = Client<Reservation, number, string, string | null>;

export async function openOffice(
  network: MemoryNetwork,
  storage: Storage,
  stateMachine: Seats,
  log: string[],
): Promise<Office> {
  const options: RaftNodeOptions<Reservation, number, string, string | null> = {
    id: 'n1',
    bootstrap: { members: [{ id: 'n1', address: 'n1' }] },
    storage,
    transport: network.transport('n1'),
    stateMachine,
    snapshots: scalingSnapshotPolicy({ bytes: 1_000_000, ratio: 2, keepEntries: 10 }),
    serveClients: true,
    serveAdmin: { insecure: true },
    versionActivation: 'explicit',
    subscriptionsMax: 10,
    isolateDiverged: false,
    raft: { fastFailover: false },
  };
  const node = await RaftNode.open(options);
  node.on('version-activated', ({ before, active }) => {
    if (before.stateMachine !== active.stateMachine) log.push(`version ${active.stateMachine}`);
  });
  node.on('state-rebuilt', ({ reason }) => log.push(`rebuilt: ${reason}`));
  node.on('admin-call', ({ operation, phase }: AdminCallEvent) => log.push(`${operation} ${phase}`));
  await node.ready();
  return node;
}

export async function firstReleased(
  source: Pick<Office | OfficeClient, 'subscribe'>,
  after: Cursor | number,
): Promise<Delivery<Released> | null> {
  const options: SubscribeOptions = { after, keys: { from: 'b', to: 'c' }, timeoutMs: 30_000 };
  for await (const delivery of source.subscribe<Released>('released', options)) return delivery;
  return null;
}

/** Resolves with the term of the node's next leadership. */
export async function leadingTerm(node: Office): Promise<number> {
  const stop = new AbortController();
  let led = 0;
  const work = ({ term }: Leadership): void => {
    led = term;
    stop.abort();
  };
  await node.whileLeader(work, { signal: stop.signal });
  return led;
}

export function operatorOf(network: MemoryNetwork, ids: readonly string[]): Admin {
  const options: AdminOptions = {
    members: ids.map((id) => ({ id, address: id })),
    requestTimeoutMs: 30_000,
    platform: { dial: network.dial },
  };
  return connectAdmin(options);
}

export async function describeCluster(admin: Admin): Promise<string[]> {
  const { members } = await admin.status({ timeoutMs: 30_000 });
  return members.map(({ id, status, error }) => {
    if (status === null) return `${id}: ${error?.code}`;
    const { active, supported } = status.versions;
    return `${id}: version ${active.stateMachine} of ${supported.stateMachine.max}, timers: ${status.timers?.pending}`;
  });
}

/** Opens a host that gets its groups from a factory. `groups` start on the hosts `ids`. */
export function openHost(
  network: MemoryNetwork,
  id: string,
  ids: readonly string[],
  groups: readonly string[],
  log: string[],
): Promise<RaftHost> {
  const members = ids.map((one) => ({ id: one, address: one }));
  return RaftHost.open({
    id,
    storage: memoryStorage(),
    transport: network.transport(id),
    serveAdmin: { insecure: true },
    groups: (name) => (groups.includes(name) ? { stateMachine: new OwnSeats({}), serveClients: true } : null),
    initialGroups: groups.map((name) => ({ name, members })),
    onGroupOpened: (node) => void log.push(`${id} opened ${node.group}`),
    onGroupRemoved: (name) => log.push(`${id} removed ${name}`),
  });
}

export function routerOf(
  network: MemoryNetwork,
  ids: readonly string[],
  groups: readonly string[],
): Router<Reservation, number, string, string | null> {
  const members = ids.map((id) => ({ id, address: id }));
  return connectRouter({ members, groups, whenClusterChanges: 'follow', platform: { dial: network.dial } });
}

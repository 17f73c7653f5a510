// A child process of the `coordination` benchmark: a replica, or a user of coordinators. The parent controls it
// over IPC.
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftNode } from 'kontiki';
import { type Client, connect } from 'kontiki/client';
import {
  type CoordinationCommand,
  type CoordinationQuery,
  Coordinator,
  coordination,
} from 'kontiki/coordination';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { type Load, Loads, type Population } from '../coordination/loads.ts';
import { type Losses, type StandingLoad, startStandingLoad } from '../coordination/standing-load.ts';
import { serveParent } from '../support/ipc.ts';
import type { OpenRequest } from './open-request.ts';

export type CoordinationRequest =
  | OpenRequest
  | { readonly kind: 'connect'; readonly members: OpenRequest['members'] }
  | ({ readonly kind: 'populate' } & Population)
  | ({ readonly kind: 'measure' } & Load)
  /** Replies once this process holds the lock, which it never releases. */
  | { readonly kind: 'hold'; readonly ttlMs: number }
  /** Replies once this process has been granted the lock, which it releases at once. */
  | { readonly kind: 'acquire' }
  /** Replies once another process waits for the lock that this one holds, and this one has renewed its lease. */
  | { readonly kind: 'renew' }
  /** Starts a load, which `stop` ends. */
  | ({ readonly kind: 'stand' } & StandingLoad)
  | { readonly kind: 'stop' | 'transfer' | 'usage' | 'close' };

export interface Usage {
  readonly isLeader: boolean;
  readonly cpuUs: number;
  readonly snapshots: number;
}

let node: RaftNode<CoordinationCommand, unknown, CoordinationQuery, unknown> | null = null;
const clients: Client<CoordinationCommand, unknown, CoordinationQuery, unknown>[] = [];
let coordinator: Coordinator<string>;
let loads: Loads | null = null;
let renew: () => Promise<void>;
let stop: () => Promise<Losses>;
let snapshots = 0;

serveParent(async (request: CoordinationRequest) => (await handleRequest(request)) ?? {});

async function handleRequest(request: CoordinationRequest): Promise<object | undefined> {
  switch (request.kind) {
    case 'open':
      await open(request);
      return;
    case 'connect': {
      const newCoordinator = (): Coordinator<string> => {
        const client = connect<CoordinationCommand, unknown, CoordinationQuery, unknown>({
          members: request.members,
        });
        clients.push(client);
        return new Coordinator(client);
      };
      coordinator = newCoordinator();
      loads = new Loads(coordinator, newCoordinator);
      return coordinator.status();
    }
    case 'populate':
      await loads?.populate(request);
      return;
    case 'measure':
      return loads?.measure(request);
    case 'hold':
      await hold(request.ttlMs);
      return;
    case 'acquire':
      return coordinator.locks.request('job', () => ({}));
    case 'renew':
      while ((await coordinator.locks.query('job')).pending.length === 0) await sleep(10);
      await renew();
      return;
    case 'stand':
      stop = await startStandingLoad(coordinator, request);
      return;
    case 'stop':
      return stop();
    case 'transfer':
      await node?.transferLeadership();
      return;
    case 'usage': {
      const { user, system } = process.cpuUsage();
      return { isLeader: node?.status().role === 'leader', cpuUs: user + system, snapshots } satisfies Usage;
    }
    case 'close':
      await Promise.all([coordinator.close(), loads?.close()]);
      await Promise.all([node, ...clients].map((target) => target?.close()));
      return;
  }
}

async function open({ id, members, directory }: OpenRequest): Promise<void> {
  node = await RaftNode.open({
    id,
    storage: fileStorage({ directory }),
    transport: tcpTransport({ listen: members.find((member) => member.id === id)?.address ?? '' }),
    serveClients: true,
    bootstrap: { members },
    ...coordination(),
  });
  node.on('snapshot-taken', () => {
    snapshots += 1;
  });
  coordinator = new Coordinator(node);
  await coordinator.status({ timeoutMs: 30_000 });
}

async function hold(ttlMs: number): Promise<void> {
  const lease = await coordinator.leases.grant({ ttlMs });
  renew = () => lease.renew();
  await new Promise((resolve, reject) => {
    coordinator.locks.request('job', { lease }, () => new Promise(() => resolve(null))).catch(reject);
  });
}

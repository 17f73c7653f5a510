import {
  type GroupOptions,
  type HostedNode,
  msgpackCodec,
  RaftHost,
  type RaftHostEvents,
  type RaftHostOptions,
  type RaftNode,
  type SnapshotPolicy,
} from 'kontiki';
import { collectMetrics } from 'kontiki/prom-client';
import { memoryStorage } from 'kontiki/storage';
import type { Transport } from 'kontiki/transport';
import { pino } from 'pino';
import type { Registry } from 'prom-client';
import { ownNodeDoors } from '../own-doors.ts';
import { Bank, type Transfer } from './bank.ts';

// A service that hosts one bank per branch, with every option that the second release added.

export type Branch = RaftNode<Transfer, number, string, number>;

/** `keepEntries` is optional since the second release. */
const snapshots: SnapshotPolicy = { due: ({ entriesSince }) => entriesSince >= 3 };

export async function openHost(id: string, transport: Transport, log: string[]): Promise<RaftHost> {
  const options: RaftHostOptions = {
    id,
    storage: memoryStorage(),
    transport,
    logger: pino({ level: 'silent' }),
    doors: ownNodeDoors,
  };
  const host = await RaftHost.open(options);
  host.on('transport', (...[event]: RaftHostEvents['transport']) => log.push(`${host.id} ${event.kind}`));
  return host;
}

export async function openBranch(
  host: RaftHost,
  name: string,
  ids: readonly string[],
  log: string[],
): Promise<Branch> {
  const options: GroupOptions<Transfer, number, string, number> = {
    stateMachine: new Bank(),
    bootstrap: { members: ids.map((id) => ({ id, address: id })) },
    metadata: { url: `https://${host.id}.example` },
    snapshots,
    serveClients: true,
    forwardProposals: true,
    queryCodec: msgpackCodec<string>(),
    answerCodec: msgpackCodec<number>(),
    raft: {
      electionTimeoutMinMs: 400,
      electionTimeoutMaxMs: 800,
      heartbeatIntervalMs: 40,
      preVote: undefined,
    },
  };
  const node = await host.open(name, options);
  node.on('result-not-kept', ({ index, error }) => log.push(`${index} ${error.message}`));
  node.on('storage-put-aside', ({ directory, why }) => log.push(`${directory} ${why}`));
  node.on('stopped', ({ error, leftBehind }) => log.push(`${name} stopped: ${error} [${leftBehind.join()}]`));
  await node.ready({ timeoutMs: 30_000 });
  return node;
}

export function deposit(branch: Branch, transfer: Transfer): Promise<number> {
  return branch.propose(transfer, { forward: true, whenNoLeader: 'wait' });
}

export function describeGroups(nodes: ReadonlyMap<string, HostedNode>): string[] {
  return [...nodes].map(([name, node]) => `${name} ${node.status().notReady ?? 'ready'}`).sort();
}

export function exportMetrics(host: RaftHost, registry: Registry): void {
  collectMetrics({ registry, nodes: () => host.nodes.values() });
}

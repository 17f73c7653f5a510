// A child process that runs one host for the `groups` benchmark. The parent controls it over IPC.
import { setTimeout as passed } from 'node:timers/promises';
import { RaftHost, type RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { serveParent } from '../support/ipc.ts';
import { measureLoad } from '../support/load.ts';

type Node = RaftNode<Uint8Array, number, null, number>;

export interface Member {
  readonly id: string;
  readonly address: string;
}

/** A request from the parent process. */
export type GroupsRequest =
  | { readonly kind: 'start'; readonly self: Member; readonly directory: string }
  /**
   * Opens groups `from` (inclusive) to `to` (exclusive). The members take turns to bootstrap a group and lead
   * it.
   */
  | { readonly kind: 'open'; readonly members: readonly Member[]; readonly from: number; readonly to: number }
  | { readonly kind: 'idle'; readonly seconds: number }
  | { readonly kind: 'memory' }
  /** Runs `callers` concurrent callers in each of the first `groups` groups that this host leads. */
  | { readonly kind: 'measure'; readonly groups: number; readonly callers: number; readonly seconds: number }
  | { readonly kind: 'close' };

let host: RaftHost | null = null;
const nodes: Node[] = [];

serveParent(handleRequest);

async function handleRequest(request: GroupsRequest): Promise<object> {
  if (request.kind === 'start') {
    host = await RaftHost.open({
      id: request.self.id,
      storage: fileStorage({ directory: request.directory }),
      transport: tcpTransport({ listen: request.self.address }),
    });
    return {};
  }
  if (host === null) throw new Error(`received a ${request.kind} request before start`);
  if (request.kind === 'open') return open(host, request);
  if (request.kind === 'idle') return measureIdleCpu(request.seconds);
  if (request.kind === 'memory') {
    globalThis.gc?.();
    return { residentBytes: process.memoryUsage.rss() };
  }
  if (request.kind === 'measure') return measure(request);
  await host.close();
  return {};
}

async function open(on: RaftHost, { members, from, to }: GroupsRequest & { kind: 'open' }): Promise<object> {
  const opened = Array.from({ length: to - from }, async (_, at) => {
    const group = from + at;
    const bootstrapIndex = group % members.length;
    let applied = 0;
    const node: Node = await on.open(`g${group}`, {
      stateMachine: { apply: () => (applied += 1), query: () => applied },
      bootstrap: { members: [...members.slice(bootstrapIndex), ...members.slice(0, bootstrapIndex)] },
    });
    nodes[group] = node;
    await node.ready({ timeoutMs: 120_000 });
  });
  await Promise.all(opened);
  return {};
}

/** Waits for `seconds` without load, and returns the fraction of one CPU that the process used meanwhile. */
async function measureIdleCpu(seconds: number): Promise<{ share: number }> {
  const before = process.cpuUsage();
  await passed(seconds * 1000);
  const { user, system } = process.cpuUsage(before);
  return { share: (user + system) / (seconds * 1e6) };
}

async function measure({ groups, callers, seconds }: GroupsRequest & { kind: 'measure' }): Promise<object> {
  const led = nodes.slice(0, groups).filter((node) => node.status().role === 'leader');
  const results = await Promise.all(
    led.map((node) => {
      const { term } = node.status();
      return measureLoad(node, { operation: 'propose', callers, valueBytes: 256, seconds }).catch(
        (error: unknown) => {
          // On saturated cores, a few groups sometimes change their leader.
          const now = node.status();
          if (now.state !== 'running' || (now.role === 'leader' && now.term === term)) throw error;
          return null;
        },
      );
    }),
  );
  return {
    perSecond: results.reduce((sum, one) => sum + (one?.perSecond ?? 0), 0),
    deposed: results.filter((one) => one === null).length,
  };
}

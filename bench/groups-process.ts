// A child process that runs one host for the `groups` benchmark. The parent controls it over IPC.
import { setTimeout as passed } from 'node:timers/promises';
import { RaftHost, type RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { answersParent } from './child.ts';
import { measureLoad } from './load.ts';

type Node = RaftNode<Uint8Array, number, null, number>;

export interface Place {
  readonly id: string;
  readonly address: string;
}

/** A request from the parent process. */
export type GroupsAsk =
  | { readonly kind: 'start'; readonly self: Place; readonly directory: string }
  /**
   * Opens groups `from` (inclusive) to `to` (exclusive). The members take turns to bootstrap a group and lead
   * it.
   */
  | { readonly kind: 'open'; readonly members: readonly Place[]; readonly from: number; readonly to: number }
  | { readonly kind: 'idle'; readonly seconds: number }
  | { readonly kind: 'memory' }
  /** Runs `callers` concurrent callers in each of the first `groups` groups that this host leads. */
  | { readonly kind: 'measure'; readonly groups: number; readonly callers: number; readonly seconds: number }
  | { readonly kind: 'close' };

let host: RaftHost | null = null;
const nodes: Node[] = [];

answersParent(answer);

async function answer(ask: GroupsAsk): Promise<object> {
  if (ask.kind === 'start') {
    host = await RaftHost.open({
      id: ask.self.id,
      storage: fileStorage({ directory: ask.directory }),
      transport: tcpTransport({ listen: ask.self.address }),
    });
    return {};
  }
  if (host === null) throw new Error(`received a ${ask.kind} request before start`);
  if (ask.kind === 'open') return open(host, ask);
  if (ask.kind === 'idle') return rest(ask.seconds);
  if (ask.kind === 'memory') {
    globalThis.gc?.();
    return { residentBytes: process.memoryUsage.rss() };
  }
  if (ask.kind === 'measure') return measure(ask);
  await host.close();
  return {};
}

async function open(on: RaftHost, { members, from, to }: GroupsAsk & { kind: 'open' }): Promise<object> {
  const opened = Array.from({ length: to - from }, async (_, at) => {
    const group = from + at;
    const founder = group % members.length;
    let applied = 0;
    const node: Node = await on.open(`g${group}`, {
      stateMachine: { apply: () => (applied += 1), query: () => applied },
      bootstrap: { members: [...members.slice(founder), ...members.slice(0, founder)] },
    });
    nodes[group] = node;
    await node.ready({ timeoutMs: 120_000 });
  });
  await Promise.all(opened);
  return {};
}

/** Waits for `seconds` without load, and returns the fraction of one CPU that the process used meanwhile. */
async function rest(seconds: number): Promise<{ share: number }> {
  const before = process.cpuUsage();
  await passed(seconds * 1000);
  const { user, system } = process.cpuUsage(before);
  return { share: (user + system) / (seconds * 1e6) };
}

async function measure({ groups, callers, seconds }: GroupsAsk & { kind: 'measure' }): Promise<object> {
  const led = nodes.slice(0, groups).filter((node) => node.status().role === 'leader');
  const told = await Promise.all(
    led.map((node) => measureLoad(node, { operation: 'propose', callers, valueBytes: 256, seconds })),
  );
  return { perSecond: told.reduce((sum, one) => sum + one.perSecond, 0) };
}

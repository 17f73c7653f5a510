import { afterEach, expect } from 'vitest';
import { RaftNode, type RaftNodeEvents, type RaftNodeOptions, type StateMachine } from '../../src/index.ts';
import type { Storage } from '../../src/storage/index.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import { type MemoryNetwork, memoryNetwork } from '../../src/transport/index.ts';
import { cutLinks, linksBetween } from '../support/cluster.ts';
import { electedAmong, membersOf } from '../support/replicas.ts';
import { until } from '../support/waiting.ts';
import { wrapInstance } from './wrap-instance.ts';

export type Node = RaftNode<number, number, string, number>;
export type Options = RaftNodeOptions<number, number, string, number>;

/** A state machine that sums numbers. Its snapshot is the decimal sum, with one chunk per digit. */
export class Total implements StateMachine<number, number, string, number> {
  total = 0;
  applied = 0;
  restored = 0;

  apply(amount: number): number {
    this.total += amount;
    this.applied += 1;
    return this.total;
  }

  query(): number {
    return this.total;
  }

  /** Captures the state at the time of the call, even if commands are applied before the chunks are read. */
  snapshot(): Iterable<Uint8Array> {
    return [...String(this.total)].map((digit) => Buffer.from(digit));
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = '';
    for await (const chunk of chunks) text += Buffer.from(chunk).toString();
    this.total = Number(text);
    this.restored += 1;
  }
}

/** Timeouts that are short, yet long enough to avoid spurious elections on a busy machine. */
const fast = { electionTimeoutMinMs: 400, electionTimeoutMaxMs: 800, heartbeatIntervalMs: 30 };

/** Opens and closes test nodes on one in-memory network. A node's address defaults to its id. */
export class Nodes {
  network: MemoryNetwork = memoryNetwork();
  readonly #open = new Set<Node>();

  /** Returns an instance that closes its nodes, and gets a new network, after each test. */
  static perTest(): Nodes {
    const nodes = new Nodes();
    afterEach(async () => {
      await nodes.close();
      nodes.network = memoryNetwork();
    });
    return nodes;
  }

  async open({ at, ...options }: Partial<Options> & { id: string; at?: string }): Promise<Node> {
    const node: Node = await RaftNode.open<number, number, string, number>({
      storage: memoryStorage(),
      transport: this.network.transport(at ?? options.id),
      stateMachine: new Total(),
      ...options,
      raft: { ...fast, ...options.raft },
    });
    // Without a listener, a node that a test stops on purpose would print a warning to stderr.
    node.on('stopped', () => {});
    this.#open.add(node);
    return node;
  }

  /** Opens a cluster of one, by default n1, and resolves once it is the leader. */
  async openAlone({ id = 'n1', ...options }: Partial<Options> = {}): Promise<Node> {
    const node = await this.open({ id, bootstrap: { members: membersOf([id]) }, ...options });
    await node.waitForLeader();
    return node;
  }

  /** Bootstraps a cluster of these members, and resolves once every member knows a leader. */
  async bootstrap(
    ids: readonly string[],
    options: (id: string) => Partial<Options> = () => ({}),
  ): Promise<{ nodes: Node[]; leader: Node; followers: Node[] }> {
    const members = membersOf(ids);
    const nodes = await Promise.all(
      ids.map((id) => this.open({ id, bootstrap: { members }, ...options(id) })),
    );
    const leader = await electedAmong(nodes);
    await until(() => nodes.every((node) => node.status().leader !== null));
    return { nodes, leader, followers: nodes.filter((node) => node !== leader) };
  }

  /** Cuts a node off from the others in both directions, until the returned function is called. */
  isolate(node: Node, others: readonly Node[]): () => void {
    const ids = others.map(({ id }) => id);
    return cutLinks(this.network, linksBetween([node.id], ids));
  }

  async close(): Promise<void> {
    const nodes = [...this.#open];
    this.#open.clear();
    await Promise.all(nodes.map((node) => node.close()));
  }
}

/** Resolves with the payload of the node's next event of this name. */
export function next<Name extends keyof RaftNodeEvents>(
  node: Node,
  name: Name,
): Promise<RaftNodeEvents[Name][0]> {
  return new Promise((resolve) => {
    (node as RaftNode<unknown, unknown, unknown, unknown>).once(name, ((event: RaftNodeEvents[Name][0]) =>
      resolve(event)) as never);
  });
}

/** Wraps a storage so that its next `faults.failures` snapshot writes fail with a disk error. */
export function withFailingSnapshots(storage: Storage, faults: { failures: number }): Storage {
  return {
    async open(request) {
      return wrapInstance(await storage.open(request), {
        snapshots: (snapshots) => ({
          write: async (at, chunks, expected) => {
            if (faults.failures === 0) return snapshots.write(at, chunks, expected);
            faults.failures -= 1;
            throw new Error('input/output error');
          },
        }),
      });
    },
  };
}

/**
 * Returns the distinct snapshot digests of the nodes. A snapshot holds the entire state, including the
 * sessions.
 */
export async function digests(all: readonly Node[]): Promise<Set<string>> {
  const last = Math.max(...all.map((node) => node.status().appliedIndex));
  await until(() => all.every((node) => node.status().appliedIndex === last));
  const metas = await Promise.all(all.map((node) => node.snapshot()));
  expect(metas).not.toContain(null);
  return new Set(metas.map((meta) => `${meta?.index} ${meta?.digest}`));
}

export async function proposeOnes(node: Pick<Node, 'propose'>, count: number): Promise<void> {
  for (let i = 0; i < count; i += 1) await node.propose(1);
}

import { expect } from 'vitest';
import type { StateRebuilt } from '../../../src/index.ts';
import { memoryStorage, type Storage } from '../../../src/storage/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import type { Node, Options } from '../nodes.ts';
import { StateDisk, StoredTotal, type StoredTotalOptions } from './stored-total.ts';

/** One server: its files, and the node and state machine that it started last. */
export interface Server {
  readonly id: string;
  storage: Storage;
  disk: StateDisk;
  node: Node;
  machine: StoredTotal;
  rebuilt: StateRebuilt['reason'][];
  failure: unknown;
}

interface Setup {
  readonly size?: 1 | 3;
  readonly node?: Partial<Options>;
  readonly machine?: (cluster: StoredCluster) => StoredTotalOptions;
  readonly storage?: () => Storage;
}

/** Replicas of `StoredTotal` in virtual time. */
export class StoredCluster extends VirtualCluster {
  readonly servers: Server[] = [];
  readonly #machines: StoredTotal[] = [];
  #setup: Setup = {};

  /**
   * Runs `script` with the leader and then the followers of a ready cluster. Afterwards it checks that Kontiki kept
   * the contract with every state machine, and closed each one once.
   */
  static run(
    setup: Setup,
    script: (cluster: StoredCluster, ...servers: [Server, Server, Server]) => Promise<void>,
  ): Promise<void> {
    const cluster = new StoredCluster();
    cluster.#setup = setup;
    return cluster.play(async () => {
      cluster.ids = ['a', 'b', 'c'].slice(0, setup.size ?? 3);
      cluster.options = { bootstrap: { members: cluster.members }, forwardProposals: true, ...setup.node };
      for (const id of cluster.ids) {
        const storage = (setup.storage ?? memoryStorage)();
        cluster.servers.push({ id, storage, disk: new StateDisk() } as Server);
      }
      for (const server of cluster.servers) await cluster.boot(server);
      await cluster.settle();
      const isLeader = ({ node }: Server): number => Number(node === cluster.leader);
      const servers = [...cluster.servers].sort((a, b) => isLeader(b) - isLeader(a));
      await script(cluster, ...(servers as [Server, Server, Server]));
      await cluster.close();
      expect(cluster.#machines.flatMap(({ breaches }) => breaches)).toEqual([]);
      expect(cluster.#machines.filter((machine) => machine.count('close') !== 1)).toEqual([]);
    });
  }

  /** Starts a server with a new state machine, after closing its node if that is running. */
  async boot(
    server: Server,
    machine: StoredTotalOptions = {},
    options: Partial<Options> = {},
  ): Promise<Node> {
    await server.node?.close();
    const { id, storage, disk } = server;
    server.machine = new StoredTotal(disk, { ...this.#setup.machine?.(this), ...machine });
    if (options.stateMachine === undefined) this.#machines.push(server.machine);
    const node = await this.open(id, { ...this.options, storage, stateMachine: server.machine, ...options });
    this.nodes.push(node);
    Object.assign(server, { node, rebuilt: [], failure: null });
    node.on('state-rebuilt', ({ reason }) => server.rebuilt.push(reason));
    node.on('stopped', ({ error }) => {
      server.failure = error;
      this.remove(node);
    });
    return node;
  }

  /** Adds 1, `count` times at once, and waits until every running replica has applied that. */
  async add(count: number): Promise<void> {
    await Promise.all(Array.from({ length: count }, () => this.leader.propose(1)));
    await this.settle();
  }
}

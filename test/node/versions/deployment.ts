import type { VersionRange } from '../../../src/index.ts';
import { memoryStorage, type Storage } from '../../../src/storage/index.ts';
import type { Node, Options } from '../nodes.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { Counter } from './counter.ts';

const ids = ['a', 'b', 'c'];
const members = ids.map((id) => ({ id, address: id }));

/** Three replicas of `Counter` in virtual time, which can be restarted with other versions. */
export class Deployment extends VirtualCluster {
  readonly machines = new Map<string, Counter>();
  readonly storages = new Map<string, Storage>();
  /** The error with which each replica stopped by itself. */
  readonly failures = new Map<string, unknown>();
  #options: Partial<Options> = {};

  /** Returns a test that runs on a ready cluster whose replicas support `versions`. */
  static test(
    versions: VersionRange | undefined,
    run: (cluster: Deployment) => Promise<void>,
    options: Partial<Options> = {},
  ): () => Promise<void> {
    return () => {
      const cluster = new Deployment();
      cluster.#options = options;
      return cluster.play(async () => {
        for (const id of ids) await cluster.start(id, versions);
        await cluster.settle();
        await run(cluster);
        await cluster.close();
      });
    };
  }

  get followers(): [Node, Node, ...Node[]] {
    return this.nodes.filter((node) => node !== this.leader) as never;
  }

  /** The active version of each running replica. */
  get active(): number[] {
    return this.nodes.map((node) => node.status().versions.active.stateMachine);
  }

  /** Starts or restarts a replica. One that is not an initial member asks to join. */
  async start(id: string, versions?: VersionRange): Promise<Node> {
    await this.stop(id);
    const stateMachine = new Counter(versions);
    const storage = this.storages.get(id) ?? memoryStorage();
    this.machines.set(id, stateMachine);
    this.storages.set(id, storage);
    const entry = ids.includes(id) ? { bootstrap: { members } } : { join: { seeds: members } };
    const node = await this.open(id, {
      ...entry,
      ...this.#options,
      storage,
      stateMachine,
      forwardProposals: true,
    });
    node.on('stopped', ({ error }) => {
      if (error !== null) this.failures.set(id, error);
      if (this.nodes.includes(node)) this.nodes.splice(this.nodes.indexOf(node), 1);
    });
    this.nodes.push(node);
    return node;
  }

  async stop(id: string): Promise<void> {
    await this.nodes.find((node) => node.id === id)?.close();
  }

  /** Waits until every running replica is ready and has applied the whole log. */
  async settle(): Promise<void> {
    await this.until(() => {
      const all = this.nodes.map((node) => node.status());
      const last = Math.max(...all.map(({ lastIndex }) => lastIndex));
      const hasLeader = all.some(({ role }) => role === 'leader');
      return (
        hasLeader && all.every(({ notReady, appliedIndex }) => notReady === null && appliedIndex === last)
      );
    });
  }

  /** Lets virtual time pass. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.clientPlatform.clock.setTimer(ms, resolve));
  }
}

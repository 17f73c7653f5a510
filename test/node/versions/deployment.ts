import type { VersionRange } from '../../../src/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import type { Node, Options } from '../nodes.ts';
import { Counter } from './counter.ts';

/** Three replicas of `Counter` in virtual time, which can be restarted with other versions. */
export class Deployment extends VirtualCluster<Counter> {
  override ids = ['a', 'b', 'c'];
  /** The error with which each replica stopped by itself. */
  readonly failures = new Map<string, unknown>();

  /** Returns a test that runs on a ready cluster whose replicas support `versions`. */
  static test(
    versions: VersionRange | undefined,
    run: (cluster: Deployment) => Promise<void>,
    options: Partial<Options> = {},
  ): () => Promise<void> {
    return () => {
      const cluster = new Deployment();
      cluster.options = options;
      return cluster.play(async () => {
        for (const id of cluster.ids) await cluster.deploy(id, versions);
        await cluster.settle();
        await run(cluster);
        await cluster.close();
      });
    };
  }

  /** The active version of each running replica. */
  get active(): number[] {
    return this.nodes.map((node) => node.status().versions.active.stateMachine);
  }

  /** Starts or restarts a replica. One that is not an initial member asks to join. */
  async deploy(id: string, versions?: VersionRange): Promise<Node> {
    const node = await this.start(id, { stateMachine: new Counter(versions), forwardProposals: true });
    node.on('stopped', ({ error }) => {
      if (error !== null) this.failures.set(id, error);
      this.remove(node);
    });
    return node;
  }
}

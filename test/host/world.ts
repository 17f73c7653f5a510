import type { GroupOptions, RaftHost, RaftNode } from '../../src/index.ts';
import { Total } from '../node/nodes.ts';
import { SimulatedHosts } from '../support/simulated-hosts.ts';

export type Node = RaftNode<number, number, string, number>;
export type Options = GroupOptions<number, number, string, number>;

/** Simulated hosts whose groups add up numbers. */
export class HostWorld extends SimulatedHosts {
  /**
   * Opens a group on these hosts with all of them in its bootstrap list. Resolves once every replica knows
   * the leader.
   */
  async bootstrap(
    group: string,
    hosts: readonly RaftHost[],
    options: Partial<Options> = {},
  ): Promise<Node[]> {
    const members = hosts.map(({ id }) => ({ id, address: id }));
    const nodes = await this.settle(
      Promise.all(
        hosts.map((host) =>
          host.open<number, number, string, number>(group, {
            stateMachine: new Total(),
            bootstrap: { members },
            ...options,
          }),
        ),
      ),
    );
    await this.until(() => nodes.every((node) => node.status().leader !== null));
    return nodes;
  }
}

import type { ProposeOptions, RaftNode } from '../../../src/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { Total } from '../nodes.ts';

/** A cluster whose members can apply at different speeds. It records every leadership transfer. */
export class SlowCluster extends VirtualCluster {
  /** How long each member takes for one command. Default: no time. */
  readonly applyMs: Record<string, number> = {};
  readonly transfers: { from: string; to: string; reason: string }[] = [];

  static override play(script: (cluster: SlowCluster) => Promise<void>): Promise<void> {
    const cluster = new SlowCluster();
    return cluster.play(() => script(cluster));
  }

  override async start(id: string, options: Parameters<VirtualCluster['start']>[1] = {}) {
    const total = new Total();
    const stateMachine = {
      apply: (amount: number) =>
        this.applyMs[id] ? this.sleep(this.applyMs[id]).then(() => total.apply(amount)) : total.apply(amount),
      query: () => total.total,
    };
    const node = await super.start(id, { forwardProposals: true, ...options, stateMachine });
    node.on('leadership-transfer-begun', ({ to, reason }) => this.transfers.push({ from: id, to, reason }));
    return node;
  }

  /** Bootstraps members with these priorities, and makes `leader` the leader by naming it. */
  async lead(leader: string, priorities: Record<string, number>): Promise<void> {
    await this.bootstrap(Object.keys(priorities), (id) => ({ raft: { electionPriority: priorities[id] } }));
    if (this.leader.id !== leader) await this.leader.transferLeadership(leader);
    await this.settle();
    this.transfers.length = 0;
  }

  setApplyMs(ms: number): void {
    for (const id of this.ids) this.applyMs[id] = ms;
  }

  /** Proposes at a steady rate, and resolves with the outcome of each call once all have ended. */
  async offer(
    node: Pick<RaftNode<number, number>, 'propose'>,
    { perSecond, seconds, timeoutMs = 3000 }: { perSecond: number; seconds: number; timeoutMs?: number },
  ) {
    const calls: Promise<string>[] = [];
    for (let tick = 1; tick <= 50 * seconds; tick += 1) {
      while (calls.length < (tick * perSecond) / 50)
        calls.push(
          node.propose(1, { timeoutMs }).then(
            () => 'ok',
            (error) => error.name,
          ),
        );
      await this.sleep(20);
    }
    return { outcomes: Promise.all(calls) };
  }

  /** Runs callers that each propose after their last answer, and resolves with all outcomes. */
  async keepCalling(
    node: Pick<RaftNode<number, number>, 'propose'>,
    { callers, seconds, ...options }: { callers: number; seconds: number } & ProposeOptions,
  ): Promise<string[]> {
    const [outcomes, endsAt] = [[] as string[], this.clock.now() + 1000 * seconds];
    const call = async () => {
      while (this.clock.now() < endsAt)
        outcomes.push(
          await node.propose(1, options).then(
            () => 'ok',
            (error) => this.sleep(50).then(() => error.name),
          ),
        );
    };
    await Promise.all(Array.from({ length: callers }, call));
    return outcomes;
  }
}

export const equals = { n1: 100, n2: 100, n3: 100 };

export function countOf(outcomes: readonly string[], name: string): number {
  return outcomes.filter((outcome) => outcome === name).length;
}

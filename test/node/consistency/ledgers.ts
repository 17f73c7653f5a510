import { CommandRefused, type ConsistencyStatus, hooks, type StateMachineHooks } from '../../../src/index.ts';
import { type ConsistencyMessage, parseMessage, TOPIC } from '../../../src/node/consistency/messages.ts';
import { extensionIn } from '../../../src/node/negotiation/extension-message.ts';
import type { Message } from '../../../src/raft/message.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { type Node, type Options, Total } from '../nodes.ts';

/** A sum that refuses negative amounts unless it `acceptsDebits`, as a later version of the code would. */
export class Ledger extends Total {
  acceptsDebits = false;

  override apply(amount: number): number {
    if (amount < 0 && !this.acceptsDebits) throw new CommandRefused('unknown command');
    return super.apply(amount);
  }
}

export class DigestedLedger extends Ledger {
  digests = 0;
  readonly [hooks]: StateMachineHooks = {
    digest: () => {
      this.digests += 1;
      return String(this.total);
    },
  };
}

/** A cluster in virtual time whose state machines can be reached, and whose replicas can be restarted. */
export class Ledgers<Machine extends Ledger> extends VirtualCluster<Machine> {
  /** Every `consistency-changed` event. */
  readonly changes: (ConsistencyStatus & { readonly on: string })[] = [];
  readonly suspicions: string[] = [];

  /** Runs the script on a new cluster, and closes it. `others` are the two followers, or more. */
  run(
    options: Partial<Options> & { readonly size?: number },
    script: (leader: Node, ...others: Node[]) => Promise<void>,
  ): Promise<void> {
    const { size = 3, ...rest } = options;
    this.ids = Array.from({ length: size }, (_, at) => `n${at + 1}`);
    this.options = rest;
    return this.play(async () => {
      const { leader, followers } = await this.startAll();
      await script(leader, ...followers).finally(() => this.close());
    });
  }

  override async open(id: string, options: Partial<Options>): Promise<Node> {
    const node = await super.open(id, options);
    node.on('consistency-changed', (status) => this.changes.push({ ...status, on: id }));
    node.on('divergence-suspected', () => this.suspicions.push(id));
    return node;
  }

  restart({ id }: Node, options: Partial<Options> = {}): Promise<Node> {
    return this.start(id, options);
  }

  of({ id }: Node): Machine {
    return this.machines.get(id) as Machine;
  }

  /** Proposes the amounts one after another, ignoring refusals. */
  async write(...amounts: number[]): Promise<void> {
    for (const amount of amounts) {
      await this.leader.propose(amount).catch((error: unknown) => {
        if (!(error instanceof CommandRefused)) throw error;
      });
    }
  }

  /** Waits until all replicas have this verdict and have applied the leader's log. */
  settleAt(verdict: ConsistencyStatus['verdict']): Promise<void> {
    return this.until(() => {
      const all = this.nodes.map((node) => node.status());
      const lastIndex = Math.max(...all.map((one) => one.lastIndex));
      return all.every(
        ({ consistency, appliedIndex, leader }) =>
          leader !== null &&
          appliedIndex === lastIndex &&
          consistency.verdict === verdict &&
          (verdict !== 'agreed' || consistency.agreedIndex === lastIndex),
      );
    });
  }

  get alarms(): unknown[] {
    return [...this.changes.filter(({ verdict }) => verdict === 'diverged'), ...this.suspicions];
  }
}

/** Runs the script on a new cluster of this kind of ledger. See `Ledgers.run`. */
export function withLedgers<Machine extends Ledger>(
  kind: new () => Machine,
  options: Parameters<Ledgers<Machine>['run']>[0],
  script: (cluster: Ledgers<Machine>, leader: Node, ...others: Node[]) => Promise<void>,
): Promise<void> {
  const cluster = new Ledgers(() => new kind());
  return cluster.run(options, (...nodes) => script(cluster, ...nodes));
}

export function consistencyMessageIn(message: Message): ConsistencyMessage | null {
  const extension = extensionIn(message);
  return extension?.topic === TOPIC ? parseMessage(extension.body) : null;
}

export const ones = (count: number): number[] => Array<number>(count).fill(1);

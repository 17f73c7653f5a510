import { CommandRefused, type ConsistencyStatus, hooks, type StateMachineHooks } from '../../../src/index.ts';
import {
  type ConsistencyMessage,
  parseMessage,
  TOPIC,
} from '../../../src/node/peers/consistency/messages.ts';
import { extensionIn } from '../../../src/node/peers/negotiation/extension-message.ts';
import type { Message } from '../../../src/raft/message.ts';
import { memoryStorage, type Storage } from '../../../src/storage/index.ts';
import { type Node, type Options, Total } from '../nodes.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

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
export class Ledgers<Machine extends Ledger> extends VirtualCluster {
  /** Every `consistency-changed` event. */
  readonly changes: (ConsistencyStatus & { readonly on: string })[] = [];
  readonly suspicions: string[] = [];
  readonly #machines = new Map<string, Machine>();
  readonly #options = new Map<string, Partial<Options> & { readonly storage: Storage }>();
  readonly #create: (id: string) => Machine;

  constructor(create: (id: string) => Machine) {
    super();
    this.#create = create;
  }

  /** Runs the script on a new cluster, and closes it. `others` are the two followers, or more. */
  run(
    options: Partial<Options> & { readonly size?: number },
    script: (leader: Node, ...others: Node[]) => Promise<void>,
  ): Promise<void> {
    const { size = 3, ...rest } = options;
    return this.play(async () => {
      const { leader, followers } = await this.bootstrap(
        Array.from({ length: size }, (_, at) => `n${at + 1}`),
        rest,
      );
      await script(leader, ...followers).finally(() => this.close());
    });
  }

  override async open(id: string, options: Partial<Options>): Promise<Node> {
    const kept = { storage: memoryStorage(), ...this.#options.get(id), ...options };
    const stateMachine = this.#create(id);
    this.#options.set(id, kept);
    this.#machines.set(id, stateMachine);
    const node = await super.open(id, { ...kept, stateMachine });
    node.on('consistency-changed', (status) => this.changes.push({ ...status, on: id }));
    node.on('divergence-suspected', () => this.suspicions.push(id));
    return node;
  }

  async restart(node: Node, options: Partial<Options> = {}): Promise<Node> {
    await node.close();
    const next = await this.open(node.id, options);
    this.nodes[this.nodes.indexOf(node)] = next;
    return next;
  }

  of({ id }: Node): Machine {
    return this.#machines.get(id) as Machine;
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
  settle(verdict: ConsistencyStatus['verdict']): Promise<void> {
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

  async sleep(ms: number): Promise<void> {
    await new Promise<void>((resolve) => this.clientPlatform.clock.setTimer(ms, resolve));
  }

  get alarms(): unknown[] {
    return [...this.changes.filter(({ verdict }) => verdict === 'diverged'), ...this.suspicions];
  }
}

export function consistencyMessageIn(message: Message): ConsistencyMessage | null {
  const extension = extensionIn(message);
  return extension?.topic === TOPIC ? parseMessage(extension.body) : null;
}

/** Reads a backup to its end. */
export async function collect(backup: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of backup) chunks.push(chunk);
  return Buffer.concat(chunks);
}

export const ones = (count: number): number[] => Array<number>(count).fill(1);

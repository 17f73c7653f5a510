import { setTimeout } from 'node:timers/promises';
import type { RaftNode } from 'kontiki';
import { type Order, type OrderCommand, type OrderQuery, STEPS, type Work } from './orders.ts';
import type { StockCommand } from './stock.ts';

export interface CoordinatorOptions {
  /** A router over the stock groups. */
  readonly stock: {
    clientFor(sku: string): {
      propose(command: StockCommand, options: { signal: AbortSignal }): Promise<boolean>;
    };
  };
  /** Receives the error of a step. The step is repeated until it succeeds. */
  readonly onError: (error: unknown) => void;
  /** Waits between two searches for work. Default: a real timer. */
  readonly sleep?: (delayMs: number) => Promise<unknown>;
}

const POLL_MS = 100;
const RETRY_MS = 1000;

/**
 * Carries out the steps of a group's orders whenever this replica leads the group. Resolves when the node stops.
 *
 * A coordinator decides nothing and keeps nothing that matters. If it dies, the next leader finds the same work in
 * the replicated state. A deposed one may keep running, because the state machines ignore repeated and late steps.
 */
export function coordinate(
  node: RaftNode<OrderCommand, unknown, OrderQuery, unknown>,
  { stock, onError, sleep = setTimeout }: CoordinatorOptions,
): Promise<void> {
  return node.whileLeader(async ({ signal }) => {
    const carryOut = async ({ id, state, items }: Order, floor: number): Promise<void> => {
      const step = { type: STEPS[state as keyof typeof STEPS], source: node.group, id, floor };
      const results = await Promise.all(
        items.map((item, line) => stock.clientFor(item.sku).propose({ ...step, ...item, line }, { signal })),
      );
      await node.propose({ type: 'report', id, state, ok: results.every(Boolean) }, { signal });
    };
    const onFailure = async (error: unknown): Promise<void> => {
      if (signal.aborted) return;
      onError(error);
      await sleep(RETRY_MS);
    };

    // Steps run independently, so an unavailable stock group delays only the orders that need it.
    const running = new Set<string>();
    while (!signal.aborted) {
      // A local read lets an idle group stay quiescent. A stale answer can only repeat a step.
      const work = await node.read({ type: 'work' }, { consistency: 'local', signal }).catch(onFailure);
      const { floor, orders } = (work ?? { floor: 0, orders: [] }) as Work;
      for (const order of orders) {
        const name = `${order.id} ${order.state}`;
        if (running.has(name)) continue;
        running.add(name);
        void carryOut(order, floor)
          .catch(onFailure)
          .finally(() => running.delete(name));
      }
      await sleep(POLL_MS);
    }
  });
}

import {
  defineStateMachine,
  type Metrics,
  type NodeStatus,
  table,
  type Watch,
  type WatchOptions,
} from 'kontiki';
import type { Service } from 'kontiki/service';
import { bakery, type Order } from './bakery.ts';

// The types that 0.9.0 added, as a user produces and reads them. This file is only compiled.

export async function follow(service: Service, signal: AbortSignal): Promise<boolean> {
  const shop = bakery.bind(service.machine());
  const options: WatchOptions = { signal, timeoutMs: 5000 };
  const customer: Watch<string> = shop.customerOf.watch(1, options);
  await customer.return();
  for await (const orders of shop.ordersOf.watch('Ada')) {
    // @ts-expect-error Equal watches share one frozen value.
    orders.sort();
  }
  // @ts-expect-error The input has the type of the query's.
  shop.ordersOf.watch(1);
  return (await shop.isConverting.watch(undefined, { signal }).next()).value;
}

export function memoryOf({ memory }: NodeStatus): string | number | undefined {
  if (memory?.shortage !== undefined) return `${memory.shortage.member}: ${memory.shortage.message}`;
  return memory && memory.capacityBytes - memory.usedBytes;
}

export const gaugesOf = (metrics: Metrics) => [
  metrics.raft_watches,
  metrics.raft_watch_bytes,
  metrics.raft_watch_runs_total,
  metrics.raft_watch_run_seconds_total,
  metrics.raft_memory_used_bytes,
  metrics.raft_memory_capacity_bytes,
];

export const withMistakes = () =>
  defineStateMachine({
    replicate: 'writes',
    tables: { orders: table((order: Order) => order.id) },
    commands: {},
    timers: { sweep: (db) => db.orders.clear() },
    queries: {},
    versions: {
      2: {
        migrate(_, { timers }) {
          // @ts-expect-error A migration can set a timer only to a date.
          timers.set('sweep', '', 1000);
          // @ts-expect-error The definition has no such timer.
          timers.set('mop', '', new Date(0));
        },
      },
    },
  });

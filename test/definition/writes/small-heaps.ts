import { expect } from 'vitest';
import { heapWithLimit } from '../../../lab/worlds/world/simulated/engine/heap.ts';
import { simulatedHeap } from '../../../src/platform/heap.ts';
import { eventsOf } from './shop.ts';

export const text = 'x'.repeat(1_000_000);

/** Restarts the members with heaps, of which that of the last has room for 6.4 MiB by default. */
export async function restartWithHeaps(cluster, definition, smallestMiB = 40, ids = cluster.ids) {
  for (const id of ids) {
    const heap = heapWithLimit((id === cluster.ids.at(-1) ? smallestMiB : 4000) * 2 ** 20);
    const { clock, random } = cluster.clientPlatform;
    await cluster.start(id, {
      stateMachine: definition.create(),
      platform: { clock, random: random.stream(id), [simulatedHeap]: heap },
    });
    await cluster.settle();
  }
}

/** Stores six rows of 1 MB in members with those heaps. */
export async function nearlyFill(cluster, definition) {
  await restartWithHeaps(cluster, definition);
  const api = definition.bind(cluster.leader);
  const reports = eventsOf(cluster, 'short-of-memory');
  for (let id = 0; id < 6; id += 1) await api.put({ id, text });
  await cluster.sleep(1000);
  expect(reports).toEqual([]);
  return { api, reports };
}

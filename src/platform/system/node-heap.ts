import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';
import { type Heap, type HeapUsage, simulatedHeap } from '../heap.ts';
import { cgroupMemoryLimit } from './node-cgroup.ts';
import { collectGarbage } from './node-collector.ts';

const MIB = 2 ** 20;
/** A container can be resized while it runs, but the kernel can be slow to produce a cgroup's statistics. */
const CONTAINER_READ_EVERY_MS = 30_000;
const LIMIT_READ_EVERY_MS = 1000;
/** A collection counts as recent for this multiple of its duration. */
const COLLECTION_LASTS = 10;

let container = { limit: 0, readAt: Number.NEGATIVE_INFINITY };
let recent = container;
let collectedUntil = Number.NEGATIVE_INFINITY;

const nodeHeap: Heap = {
  usage: oldGeneration,
  recentLimit,
  allocated,
  collect,
  wasJustCollected: () => performance.now() < collectedUntil,
};

/**
 * Returns the heap that belongs to a `platform` option. A simulation must not depend on the real heap, so a platform with a
 * clock of its own has no heap unless it brings one.
 */
export function heapOf(platform: { readonly clock?: unknown } | undefined): Heap | null {
  return Object(platform)[simulatedHeap] ?? (platform?.clock === undefined ? nodeHeap : null);
}

function oldGeneration(): HeapUsage {
  // V8 reports only the sum of both generations' limits. Its flag overrides the limit of a worker.
  const flags = `${process.env.NODE_OPTIONS} ${process.execArgv.join(' ')}`;
  const flag = [...flags.matchAll(/--max[-_]old[-_]space[-_]size[= ](\d+)/g)].at(-1)?.[1];
  const limits = [
    getHeapStatistics().heap_size_limit,
    Number(flag ?? resourceLimits.maxOldGenerationSizeMb) * MIB,
    containerLimit(),
  ];
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith('new_'));
  return {
    limit: Math.min(...limits.filter((limit) => limit > 0)),
    used: spaces.reduce((sum, space) => sum + space.space_used_size, 0),
  };
}

function recentLimit(): number {
  if (performance.now() - recent.readAt >= LIMIT_READ_EVERY_MS)
    recent = { limit: oldGeneration().limit, readAt: performance.now() };
  return recent.limit;
}

function allocated(): number {
  return getHeapStatistics().used_heap_size;
}

function collect(): number | null {
  const beganAt = performance.now();
  const isCollected = collectGarbage();
  const now = performance.now();
  collectedUntil = now + COLLECTION_LASTS * (now - beganAt);
  return isCollected ? allocated() : null;
}

function containerLimit(): number {
  if (performance.now() - container.readAt >= CONTAINER_READ_EVERY_MS)
    container = { limit: cgroupMemoryLimit() ?? process.constrainedMemory(), readAt: performance.now() };
  return container.limit;
}

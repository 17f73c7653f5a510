import { totalmem } from 'node:os';
import { getHeapSpaceStatistics, getHeapStatistics, queryObjects } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';
import { type Heap, type HeapUsage, simulatedHeap } from '../heap.ts';
import { cgroupMemoryLimit } from './node-cgroup.ts';
import { watchCollections } from './node-collections.ts';
import { configFileOptions } from './node-config-file.ts';

const MIB = 2 ** 20;
/** A container can be resized while it runs, but the kernel can be slow to produce a cgroup's statistics. */
const CONTAINER_READ_EVERY_MS = 30_000;
/** Unless a flag sets it, the young generation takes at most this share of the heap, and at most three semispaces. */
const YOUNG_SHARE_MAX = 1 / 10;
const SEMISPACE_MIB_MAX = 64;

let oldGenerationBytes: number | undefined;
let container = { limit: 0, readAt: Number.NEGATIVE_INFINITY };

export const nodeHeap: Heap = { limit, usage, collect, watchCollections };

/**
 * Returns the heap that belongs to a `platform` option. A simulation must not depend on the real heap, so a platform with a
 * clock of its own has no heap unless it brings one.
 */
export function heapOf(platform: { readonly clock?: unknown } | undefined): Heap | null {
  return Object(platform)[simulatedHeap] ?? (platform?.clock === undefined ? nodeHeap : null);
}

function limit(): number {
  oldGenerationBytes ??= readOldGeneration();
  if (performance.now() - container.readAt >= CONTAINER_READ_EVERY_MS)
    container = { limit: cgroupMemoryLimit() ?? process.constrainedMemory(), readAt: performance.now() };
  return container.limit > 0 ? Math.min(oldGenerationBytes, container.limit) : oldGenerationBytes;
}

function usage(): HeapUsage {
  let [used, young] = [0, 0];
  for (const { space_name, space_used_size } of getHeapSpaceStatistics())
    if (space_name.startsWith('new_')) young += space_used_size;
    else used += space_used_size;
  return { limit: limit(), used, young };
}

/** A search for objects begins with a full collection. `gc()` would need a flag, and those belong to the application. */
function collect(): void {
  queryObjects(class {}, { format: 'count' });
}

/** V8 reports only the sum of both generations' limits. Its flags override the limit of a worker. */
function readOldGeneration(): number {
  const both = getHeapStatistics().heap_size_limit;
  const percent = flag('max-old-space-size-percentage');
  const memory = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
  const mib = percent === undefined ? flag('max-old-space-size') : Math.floor((percent * memory) / 100 / MIB);
  const given = mib ?? resourceLimits.maxOldGenerationSizeMb;
  if (given) return Math.min(both, given * MIB);
  const semispace = flag('max-semi-space-size');
  // V8 rounds a semispace up to a power of two.
  if (semispace) return both - 3 * 2 ** Math.ceil(Math.log2(semispace)) * MIB;
  return both - Math.min(Math.ceil(YOUNG_SHARE_MAX * both), 3 * SEMISPACE_MIB_MAX * MIB);
}

/** Returns the value of a numeric flag, whose words may also be joined by underscores. A later source overrides an earlier one. */
function flag(name: string): number | undefined {
  const flags = [...configFileOptions(), process.env.NODE_OPTIONS, ...process.execArgv]
    .join(' ')
    .replaceAll('_', '-');
  const value = [...flags.matchAll(new RegExp(`--${name}[= ]([\\d.]+)`, 'g'))].at(-1)?.[1];
  return value === undefined ? undefined : Number(value);
}

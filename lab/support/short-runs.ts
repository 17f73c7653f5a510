import { setFlagsFromString } from 'node:v8';

/**
 * V8 tuning for processes that do thousands of short runs. By default, such a process spends much of its time
 * in interpreted code and in optimizing functions together with everything that they inline. The flags below
 * compile all code with the baseline compiler immediately, keep its bytecode, and make optimization happen
 * later and inline less. They also make minor GCs rarer, because almost no object outlives its run, and
 * single-threaded, because there is too little work to parallelize.
 */
export const engineFlags: readonly string[] = [
  '--always-sparkplug',
  '--no-flush-bytecode',
  '--max-inlined-bytecode-size-cumulative=150',
  '--min-semi-space-size=16',
  '--no-parallel-scavenge',
];

/**
 * Applies the V8 flags for short runs to this process. They also affect worker threads that are started
 * afterwards.
 */
export function tuneV8ForShortRuns(): void {
  for (const flag of engineFlags) setFlagsFromString(flag);
}

import type { RunResult } from '../../worlds/world/results/run-result.ts';

/**
 * Whether a run on real processes was starved of CPU time, so that a missed time bound proves nothing. All
 * other checks of such a run passed.
 */
export function wasMachineTooBusy({ world, violation }: RunResult): boolean {
  return world === 'processes' && violation?.withheld === true;
}

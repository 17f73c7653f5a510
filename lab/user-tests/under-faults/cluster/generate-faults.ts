import type { Selector, TimelineStep } from '../../../model/scenario/scenario.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { drawFault } from '../../search/vocabulary.ts';
import type { FaultFamily } from '../options.ts';

/** The faults after which a replica restarts with its files. */
export const RESTARTING: readonly FaultFamily[] = ['crash', 'power-cut'];

const FAULTS_MAX = 4;
const SHIFT_MS_MAX = 5_000;
/** The minimum fault-free time between the end of one fault and the start of the next. */
const RECOVERY_MS = 300;

/**
 * Generates a few random faults that do not overlap, from a random subset of the families. At most one is a disk wipe, and it happens while all
 * other replicas are healthy. Wiping two disks at once can lose acknowledged data, which would not be a bug
 * in the code under test.
 *
 * @param beginsWithRestart - Whether the first fault is to be one of `RESTARTING`, if `families` has one.
 */
export function generateFaults(
  random: SimulatedRandom,
  families: readonly FaultFamily[],
  durationMs: number,
  beginsWithRestart: boolean,
): TimelineStep[] {
  if (families.length === 0) return [];
  const count = random.integer(1, FAULTS_MAX + 1);
  const share = Math.floor(durationMs / count);
  const subset = families.filter(() => random.chance(500));
  let left = subset.length > 0 ? subset : families;
  const steps: TimelineStep[] = [];
  for (let at = 0; at < count && left.length > 0; at += 1) {
    const restarting =
      at === 0 && beginsWithRestart ? families.filter((one) => RESTARTING.includes(one)) : [];
    const choices = restarting.length > 0 ? restarting : left;
    const family = choices[random.integer(0, choices.length)] ?? 'crash';
    if (family === 'wipe') left = left.filter((other) => other !== 'wipe');
    const beginsMs = at * share + random.integer(0, Math.floor(share / 3));
    const longestMs = (at + 1) * share - RECOVERY_MS - beginsMs;
    const { fault, forMs } = drawFault(family, {
      forMs: random.integer(Math.min(100, longestMs - 1), longestMs),
      on: victimOf(family, random),
      random: random.stream(`form ${at}`),
      drawShiftMs: () => random.integer(-SHIFT_MS_MAX, SHIFT_MS_MAX),
    });
    steps.push({ atMs: beginsMs, forMs, fault, line: at + 1 });
  }
  return steps;
}

function victimOf(family: FaultFamily, random: SimulatedRandom): Selector {
  const one: Selector = random.chance(500) ? { kind: 'leader' } : { kind: 'followers', count: 1 };
  return family === 'power-cut' && random.chance(500) ? { kind: 'all' } : one;
}

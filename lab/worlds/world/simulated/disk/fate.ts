import type { SimulatedRandom } from '../engine/random.ts';

/** What happens to one unsynced disk change in a power loss. `torn` means that it is partly written. */
export type Fate = 'kept' | 'lost' | 'torn';

/**
 * Chooses an outcome for each of `count` unsynced changes. The kernel writes back unsynced data at any time
 * and in any order, so every combination is possible. Independent choices would rarely produce the
 * interesting patterns in a long list (all lost, all kept, a clean prefix), so the pattern is chosen first.
 */
export function sampleFates(count: number, random: SimulatedRandom): Fate[] {
  const shape = random.integer(0, 4);
  if (shape === 0) return Array.from({ length: count }, () => 'lost');
  if (shape === 1) return Array.from({ length: count }, () => 'kept');
  if (shape === 2) {
    const boundary = random.integer(0, count + 1);
    return Array.from({ length: count }, (_, i) =>
      i < boundary ? 'kept' : i === boundary ? 'torn' : 'lost',
    );
  }
  return Array.from({ length: count }, () => FATES[random.integer(0, FATES.length)] ?? 'lost');
}

const FATES: readonly Fate[] = ['kept', 'lost', 'torn'];

import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { StepDocument } from './document.ts';
import { pick } from './families.ts';
import { generateDamage } from './generate-damage.ts';

/** The ways in which one machine can lose data. */
export type Loss = 'wipe' | 'unmount' | 'rot' | 'old-volume' | 'old-volume-twice';

/** Generates one of these losses for a feature that builds its own scenarios. `duration` is in seconds. */
export function generateLoss(
  random: SimulatedRandom,
  losses: readonly Loss[],
  on: string,
  duration: number,
): StepDocument[] {
  const loss = pick(random, losses);
  if (loss === 'rot') return generateDamage(random, on, duration);
  if (loss === 'old-volume') return generateOldVolume(random, on, duration);
  if (loss === 'old-volume-twice') {
    const again = { at: duration * 1_000 - 2, for: 1, fault: { 'old-volume': { on, again: true } } };
    return [...generateOldVolume(random, on, duration / 3), again];
  }
  const at = random.integer(1_000, duration * 1_000 - 2_000);
  return [{ at, for: random.integer(1, 2_000), fault: { [loss]: on } }];
}

/** The number of restarts in between decides whether the copy opens with a higher, the same or a lower boot number. */
export function generateOldVolume(random: SimulatedRandom, on: string, duration: number): StepDocument[] {
  const halfMs = Math.floor(duration * 500);
  const [at, forMs] = [random.integer(0, halfMs), random.integer(100, halfMs)];
  const restarts = Array.from({ length: pick(random, [0, 0, 1, 2]) }, () => ({
    at: at + random.integer(1, forMs),
    for: 1,
    fault: { crash: on },
  }));
  return [{ at, for: forMs, fault: { 'old-volume': { on } } }, ...restarts];
}

/**
 * Rolls `on` back to a lower boot number just as a restart makes `peer` forget the higher one. When `peer` later fails, the
 * remaining members of three need each other's votes.
 */
export function generateForgottenBoot(
  random: SimulatedRandom,
  on: string,
  peer: string,
  duration: number,
): StepDocument[] {
  const stepMs = duration * 50;
  return [
    { at: 0, for: 4 * stepMs, fault: { 'old-volume': { on } } },
    { at: stepMs, for: 1, fault: { crash: on } },
    { at: 2 * stepMs, for: 1, fault: { crash: on } },
    { at: 4 * stepMs, for: random.integer(1, 100), fault: { crash: peer } },
    { at: 11 * stepMs, for: 9 * stepMs, fault: { crash: peer } },
  ];
}

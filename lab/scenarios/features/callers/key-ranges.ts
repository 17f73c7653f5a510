import type { Bounds } from '../../../../src/coordination/protocol.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { pick } from '../../generators/families.ts';

/** The ends of the drawn grants, and keys just inside and outside them, in ascending order. */
const BOUNDS = ['', 'a', 'a/', 'a/\0', 'a/5', 'a/b/', 'a/b0', 'a0', 'a1', 'ab/', 'b', 'c/', 'c/5', 'c0', 'd'];

/** Draws a range of keys or locks. Most are short, because a single grant seldom covers a long one. A quarter have no end. */
export function drawRange(random: SimulatedRandom): Bounds {
  const at = random.integer(0, BOUNDS.length);
  const to = random.chance(250) ? undefined : BOUNDS[at + pick(random, [1, 1, 2, 3, 5])];
  return [BOUNDS[at] as string, to ?? null];
}

export const isInRange = (key: string, [from, to]: Bounds): boolean =>
  key >= from && (to === null || key < to);

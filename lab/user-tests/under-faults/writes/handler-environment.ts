import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { advancingClocks, type WallClock } from '../../sandbox/advancing-clock.ts';
import type { Environment } from '../../sandbox/environment.ts';
import { randomFraction } from '../../sandbox/randomness.ts';
import { seededSources } from '../../sandbox/seeded-sources.ts';
import type { OnDate } from '../instance/handler-date.ts';

const CLOCK_READ_MS = 0.001;

/**
 * Returns the environment of the handlers, timers and migrations that only a leader runs. They may use clocks and
 * randomness, so no use is reported, and the values come from the seed. The callbacks of `setTimeout` are dropped.
 */
export function handlerEnvironment(random: SimulatedRandom, wall: WallClock, onDate: OnDate): Environment {
  const startedAt = wall.wallMs + wall.setBackMs;
  const clocks = advancingClocks(wall, { readMs: CLOCK_READ_MS, fromMs: startedAt, onRead: onDate });
  return {
    ...clocks,
    random: () => randomFraction(random),
    captureTimers: () => () => {},
    seeded: seededSources(random, () => clocks.monotonicNow() - startedAt),
  };
}

import { fill, POOL_BYTES, randomBytes, randomInt, uuid } from '../../seeded-crypto.ts';
import type { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import { type Environment, randomFraction } from '../instance/environment.ts';
import type { OnDate } from '../instance/handler-date.ts';

/** Each read advances the clock by this much, so that a loop that waits for it ends. */
const CLOCK_READ_MS = 0.001;

/** How often each large buffer has been filled in this process. */
const fills = new WeakMap<object, number>();

/**
 * Returns the environment of the handlers, timers and migrations that only a leader runs. They may use clocks and
 * randomness, so no use is reported, and the values come from the seed. The callbacks of `setTimeout` are dropped.
 */
export function handlerEnvironment(
  random: SimulatedRandom,
  wallMs: () => number,
  onDate: OnDate,
): Environment {
  const startedAt = wallMs();
  let latestMs = startedAt;
  const now = (): number => {
    latestMs = Math.max(latestMs + CLOCK_READ_MS, wallMs());
    onDate(latestMs);
    return latestMs;
  };
  const uptimeNs = (): number => Math.round((now() - startedAt) * 1e6);
  const fillTarget = (target: ArrayBufferView, offset?: number, size?: number): unknown =>
    fill(streamFor(target, random), target, offset, size);
  const functions: Readonly<Record<string, (...given: never[]) => unknown>> = {
    'crypto.randomUUID': () => uuid(random),
    'crypto.randomBytes': (size: number) => randomBytes(random, size),
    'crypto.randomInt': (first: number, second?: number) => randomInt(random, first, second),
    'crypto.randomFillSync': fillTarget,
    'crypto.getRandomValues': fillTarget,
    'process.uptime': () => uptimeNs() / 1e9,
    'process.hrtime.bigint': () => BigInt(uptimeNs()),
    'process.hrtime': ([seconds, nanoseconds]: [number, number] = [0, 0]) => {
      const elapsed = uptimeNs() - seconds * 1e9 - nanoseconds;
      return [Math.floor(elapsed / 1e9), elapsed % 1e9];
    },
  };
  return {
    now,
    random: () => randomFraction(random),
    onUse: () => {},
    captureTimers: () => () => {},
    // The real function has checked the arguments. It returns nothing if it was given a callback.
    substitute: (name, given, real) =>
      real === undefined ? real : (functions[name]?.(...(given as never[])) ?? real),
  };
}

/** A package's pool of ids outlives a run. If a later run filled it with the same bytes, that run could get an id twice. */
function streamFor(target: ArrayBufferView, random: SimulatedRandom): SimulatedRandom {
  if (target.byteLength < POOL_BYTES) return random;
  const count = fills.get(target) ?? 0;
  fills.set(target, count + 1);
  return count === 0 ? random : random.stream(`pool ${count} ${randomFraction(random)}`);
}

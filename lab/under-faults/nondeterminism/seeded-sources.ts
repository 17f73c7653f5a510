import { fill, POOL_BYTES, randomBytes, randomInt, uuid } from '../../support/seeded-crypto.ts';
import type { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import { randomFraction } from '../instance/environment.ts';
import type { Substitute } from './observe-sources.ts';

/** How often each large buffer has been filled in this process. */
const fills = new WeakMap<object, number>();

/**
 * Returns the seeded results of the sources that an environment otherwise only observes: the synchronous random functions
 * of `crypto` and `node:crypto`, and the clocks of `process`. Handlers and scripts share this list.
 */
export function seededSources(random: SimulatedRandom, uptimeMs: () => number): Substitute {
  const uptimeNs = (): number => Math.round(uptimeMs() * 1e6);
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
  // The real function has checked the arguments. It returns nothing if it was given a callback.
  return (name, given, real) =>
    real === undefined ? real : (functions[name]?.(...(given as never[])) ?? real);
}

/** A package's pool of ids outlives a run. If a later run filled it with the same bytes, that run could get an id twice. */
function streamFor(target: ArrayBufferView, random: SimulatedRandom): SimulatedRandom {
  if (target.byteLength < POOL_BYTES) return random;
  const count = fills.get(target) ?? 0;
  fills.set(target, count + 1);
  return count === 0 ? random : random.stream(`pool ${count} ${randomFraction(random)}`);
}

import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { SeededSources } from './environment.ts';
import { POOL_BYTES, randomFraction } from './randomness.ts';

/** How often each large buffer has been filled in this process. */
const fills = new WeakMap<object, number>();

/** Returns the seeded sources of a handler or a script. */
export function seededSources(random: SimulatedRandom, uptimeMs: () => number): SeededSources {
  const uptimeNs = (): number => Math.round(uptimeMs() * 1e6);
  // Draws with a callback have their own stream, so they do not shift the values of the others.
  const forCallbacks = random.stream('callbacks');
  return {
    uptime: () => uptimeNs() / 1e9,
    uptimeNs,
    streamFor(target, hasCallback) {
      const stream = hasCallback ? forCallbacks : random;
      return typeof target === 'number' ? stream : streamForBuffer(target, stream);
    },
    checksArguments: true,
  };
}

/** A package's pool of ids outlives a run. If a later run filled it with the same bytes, that run could get an id twice. */
function streamForBuffer(target: ArrayBufferView, random: SimulatedRandom): SimulatedRandom {
  if (target.byteLength < POOL_BYTES) return random;
  const count = fills.get(target) ?? 0;
  fills.set(target, count + 1);
  return count === 0 ? random : random.stream(`pool ${count} ${randomFraction(random)}`);
}

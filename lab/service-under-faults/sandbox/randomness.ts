import nodeCrypto from 'node:crypto';
import type { Random } from '../../../src/platform/random.ts';
import { fill, POOL_BYTES, randomBytes, randomInt, uuid } from '../../support/seeded-crypto.ts';
import type { SimulatedThread } from '../../world/simulated/service/thread.ts';
import type { Patches } from './context.ts';

/** Makes `Math.random` and the random functions of `crypto` draw from the stream of the simulated thread. */
export function simulateRandomness(patches: Patches): void {
  const poolStreams = new WeakMap<SimulatedThread, { readonly atUs: number; readonly random: Random }>();

  /**
   * A package's pool outlives a run, so each run fills it at other times. That must not shift the thread's other draws. The
   * bytes depend on the time, because the same bytes again would repeat the ids that an earlier run has left in the pool.
   */
  function poolStreamOf(thread: SimulatedThread): Random {
    const atUs = thread.simulation.nowUs;
    const last = poolStreams.get(thread);
    const random = last?.atUs === atUs ? last.random : thread.random.stream(`pool ${atUs}`);
    poolStreams.set(thread, { atUs, random });
    return random;
  }

  /** Several of these functions pass their result to a callback if they are given one. */
  function simulate<Arguments extends unknown[]>(
    object: object,
    name: string,
    draw: (random: Random, ...given: Arguments) => unknown,
  ): void {
    patches.substitute(object, name, (thread, given) => {
      const bytes = name === 'randomBytes' ? given[0] : Object(given[0]).byteLength;
      const random = bytes >= POOL_BYTES ? poolStreamOf(thread) : thread.random;
      const callback = given.at(-1);
      if (typeof callback !== 'function') return draw(random, ...(given as Arguments));
      const result = draw(random, ...(given.slice(0, -1) as Arguments));
      return thread.clock.endOfTurn(() => callback(null, result));
    });
  }

  simulate(Math, 'random', (random) => random.integer(0, 2 ** 52) / 2 ** 52);
  simulate(crypto, 'randomUUID', uuid);
  simulate(crypto, 'getRandomValues', fill);
  simulate(nodeCrypto, 'randomUUID', uuid);
  simulate(nodeCrypto, 'randomFill', fill);
  simulate(nodeCrypto, 'randomFillSync', fill);
  simulate(nodeCrypto, 'randomBytes', randomBytes);
  simulate(nodeCrypto, 'randomInt', randomInt);
}

import nodeCrypto from 'node:crypto';
import type { Random } from '../../../src/platform/random.ts';
import type { Patches } from './context.ts';

/** Makes `Math.random` and the random functions of `crypto` draw from the stream of the simulated thread. */
export function simulateRandomness(patches: Patches): void {
  /** Several of these functions pass their result to a callback if they are given one. */
  function simulate<Arguments extends unknown[]>(
    object: object,
    name: string,
    draw: (random: Random, ...given: Arguments) => unknown,
  ): void {
    patches.substitute(object, name, ({ random, clock }, given) => {
      const callback = given.at(-1);
      if (typeof callback !== 'function') return draw(random, ...(given as Arguments));
      const result = draw(random, ...(given.slice(0, -1) as Arguments));
      return clock.endOfTurn(() => callback(null, result));
    });
  }

  simulate(Math, 'random', (random) => random.integer(0, 2 ** 52) / 2 ** 52);
  simulate(crypto, 'randomUUID', uuid);
  simulate(crypto, 'getRandomValues', fill);
  simulate(nodeCrypto, 'randomUUID', uuid);
  simulate(nodeCrypto, 'randomFill', fill);
  simulate(nodeCrypto, 'randomFillSync', fill);
  simulate(nodeCrypto, 'randomBytes', (random, size: number) => Buffer.from(random.bytes(size)));
  simulate(nodeCrypto, 'randomInt', (random, first: number, second?: number) =>
    second === undefined ? random.integer(0, first) : random.integer(first, second),
  );
}

function uuid(random: Random): string {
  const digits = Buffer.from(random.bytes(15)).toString('hex');
  return digits.replace(/(.{8})(.{4})(.{3})(.{3})/, '$1-$2-4$3-8$4-');
}

/** `offset` and `size` count the elements of a typed array. */
function fill(random: Random, target: ArrayBuffer | ArrayBufferView, offset = 0, size?: number): unknown {
  const all = ArrayBuffer.isView(target)
    ? new Uint8Array(target.buffer, target.byteOffset, target.byteLength)
    : new Uint8Array(target);
  const unit: number = Reflect.get(target, 'BYTES_PER_ELEMENT') ?? 1;
  all.set(random.bytes(size === undefined ? all.length - offset * unit : size * unit), offset * unit);
  return target;
}

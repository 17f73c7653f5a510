import nodeCrypto from 'node:crypto';
import type { Random } from '../../../src/platform/random.ts';
import { type Environment, reportUse, type SeededSources } from './environment.ts';
import type { Call, Patches } from './patches.ts';

/** A draw of at least this many bytes is taken to fill a pool of ids, as in nanoid. */
export const POOL_BYTES = 128;

type Draw = (random: Random, ...given: never[]) => unknown;

const { randomFillSync } = nodeCrypto;

/** Makes `Math.random` and the random functions of `crypto` draw from the streams of the environment. */
export function simulateRandomness(patches: Patches<Environment>): void {
  patches.substitute(Math, 'random', (environment, { callee }) => {
    reportUse(environment, 'Math.random()', 'time or chance', callee);
    return environment.random();
  });
  patches.substitute(crypto, 'randomUUID', (environment, { callee }) => {
    reportUse(environment, 'crypto.randomUUID()', 'time or chance', callee);
    return environment.uuid?.() ?? uuidByDigits(environment);
  });
  patches.substitute(nodeCrypto, 'randomUUIDv7', (environment, { real, callee }) => {
    reportUse(environment, 'crypto.randomUUIDv7()', 'time or chance', callee);
    if (environment.seeded?.checksArguments) real();
    return timedUuid(environment.now(), environment.uuid?.() ?? uuidByDigits(environment));
  });

  function simulate(object: object, name: string, draw: Draw): void {
    patches.substitute(object, name, (environment, call) => {
      reportUse(environment, `crypto.${name}()`, 'time or chance', call.callee);
      return environment.seeded === undefined ? call.real() : drawFrom(environment.seeded, draw, call);
    });
  }

  simulate(crypto, 'getRandomValues', fill);
  simulate(nodeCrypto, 'randomUUID', uuid);
  simulate(nodeCrypto, 'randomFill', fill);
  simulate(nodeCrypto, 'randomFillSync', fill);
  for (const name of ['randomBytes', 'pseudoRandomBytes', 'prng', 'rng'])
    simulate(nodeCrypto, name, randomBytes);
  simulate(nodeCrypto, 'randomInt', (random, first: number, second?: number) =>
    second === undefined ? random.integer(0, first) : random.integer(first, second),
  );
}

/** Several of the functions pass their result to a callback if they are given one. */
function drawFrom(seeded: SeededSources, draw: Draw, { given, real }: Call<unknown[]>): unknown {
  const callback = given.at(-1);
  const hasCallback = typeof callback === 'function';
  const schedule = hasCallback ? seeded.scheduler?.() : undefined;
  if (hasCallback && !schedule) return real();
  const values = (hasCallback ? given.slice(0, -1) : given) as [never];
  if (seeded.checksArguments) void (hasCallback && draw === fill ? randomFillSync(...values) : real(values));
  const target = draw === fill || draw === randomBytes ? values[0] : 0;
  const result = draw(seeded.streamFor(target, hasCallback), ...values);
  return hasCallback ? schedule?.(() => callback(null, result)) : result;
}

/** Returns a random number in [0, 1) with 53 bits of precision, like `Math.random`. */
export function randomFraction(random: Random): number {
  return (random.integer(0, 2 ** 26) * 2 ** 27 + random.integer(0, 2 ** 27)) / 2 ** 53;
}

export function uuid(random: Random): string {
  const digits = Buffer.from(random.bytes(15)).toString('hex');
  return digits.replace(/(.{8})(.{4})(.{3})(.{3})/, '$1-$2-4$3-8$4-');
}

/** Returns a UUID of version 7, which begins with the time in 48 bits, and takes the rest from a random UUID (RFC 9562, 5.7). */
function timedUuid(dateMs: number, randomUuid: string): string {
  const time = Math.floor(dateMs).toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUuid.slice(15)}`;
}

function randomBytes(random: Random, size: number): Buffer {
  return Buffer.from(random.bytes(size));
}

function uuidByDigits({ random }: Environment): string {
  return 'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replace(/x/g, () => Math.floor(random() * 16).toString(16));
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

// The random functions of `node:crypto`, with a seeded stream as their first argument.
import type { Random } from '../../src/platform/random.ts';

/** A draw of at least this many bytes is taken to fill a pool of ids, as in nanoid. */
export const POOL_BYTES = 128;

export function randomBytes(random: Random, size: number): Buffer {
  return Buffer.from(random.bytes(size));
}

export function randomInt(random: Random, first: number, second?: number): number {
  return second === undefined ? random.integer(0, first) : random.integer(first, second);
}

export function uuid(random: Random): string {
  const digits = Buffer.from(random.bytes(15)).toString('hex');
  return digits.replace(/(.{8})(.{4})(.{3})(.{3})/, '$1-$2-4$3-8$4-');
}

/** `offset` and `size` count the elements of a typed array. */
export function fill(
  random: Random,
  target: ArrayBuffer | ArrayBufferView,
  offset = 0,
  size?: number,
): unknown {
  const all = ArrayBuffer.isView(target)
    ? new Uint8Array(target.buffer, target.byteOffset, target.byteLength)
    : new Uint8Array(target);
  const unit: number = Reflect.get(target, 'BYTES_PER_ELEMENT') ?? 1;
  all.set(random.bytes(size === undefined ? all.length - offset * unit : size * unit), offset * unit);
  return target;
}

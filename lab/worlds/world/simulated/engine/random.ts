import { createHash } from 'node:crypto';
import { uniformInt } from 'pure-rand/distribution/uniformInt';
import { xoroshiro128plusFromState } from 'pure-rand/generator/xoroshiro128plus';
import type { RandomGenerator } from 'pure-rand/types/RandomGenerator';
import type { Random } from '../../../../../src/platform/random.ts';

/** A range of microseconds that includes both ends. */
export interface RangeUs {
  readonly fromUs: number;
  readonly toUs: number;
}

/**
 * The only source of randomness in a simulation. Each stream is identified by the seed and a path of names,
 * and its values depend on nothing else. A new consumer of randomness gets its own stream, so it does not
 * change the values of any other.
 */
export class SimulatedRandom implements Random {
  readonly #path: string;
  readonly #generator: RandomGenerator;

  private constructor(path: string, generator: RandomGenerator = generatorOf(path)) {
    this.#path = path;
    this.#generator = generator;
  }

  /** @throws RangeError if the seed is not a safe integer. */
  static fromSeed(seed: number): SimulatedRandom {
    if (!Number.isSafeInteger(seed)) throw new RangeError(`a seed must be a safe integer, got ${seed}`);
    return new SimulatedRandom(String(seed));
  }

  /**
   * Returns an independent random generator that is derived from this one's identity and `name`. The same
   * name always gives the same sequence of values, from its beginning.
   */
  stream(name: string): SimulatedRandom {
    return new SimulatedRandom(`${this.#path}/${name}`);
  }

  /** Returns a generator that gives the values that this one will give next. */
  copy(): SimulatedRandom {
    return new SimulatedRandom(this.#path, this.#generator.clone());
  }

  /**
   * Returns an integer from `from` (inclusive) to `to` (exclusive).
   *
   * @throws RangeError unless both are safe integers and `from < to`.
   */
  integer(from: number, to: number): number {
    if (!Number.isSafeInteger(from) || !Number.isSafeInteger(to) || from >= to) {
      throw new RangeError(`integer() needs safe integers with from < to, got ${from} and ${to}`);
    }
    return uniformInt(this.#generator, from, to - 1);
  }

  bytes(length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    for (let i = 0; i < length; i++) bytes[i] = this.#generator.next() >>> 24;
    return bytes;
  }

  /**
   * Returns true with probability `perMille` / 1000. It draws a random value even at 0 or 1000, so changing a
   * probability does not change the values that later calls get.
   */
  chance(perMille: number): boolean {
    return uniformInt(this.#generator, 0, 999) < perMille;
  }

  /** Returns a random duration within the range, including both ends. */
  duration(range: RangeUs): number {
    return uniformInt(this.#generator, range.fromUs, range.toUs);
  }
}

function generatorOf(path: string): RandomGenerator {
  const digest = createHash('sha256').update(path).digest();
  return xoroshiro128plusFromState([0, 4, 8, 12].map((offset) => digest.readInt32LE(offset)));
}

/**
 * Validates a range and returns it.
 *
 * @throws RangeError, naming `what`, unless the ends are non-negative integers in order.
 */
export function checkRange(range: RangeUs, what: string): RangeUs {
  const { fromUs, toUs } = range;
  if (!Number.isSafeInteger(fromUs) || !Number.isSafeInteger(toUs) || fromUs < 0 || toUs < fromUs) {
    throw new RangeError(
      `${what} must be a range of integer microseconds with 0 <= from <= to, got ${fromUs}..${toUs}`,
    );
  }
  return range;
}

/** Draws one of the items. */
export function pick<Item>(random: SimulatedRandom, items: readonly Item[]): Item {
  return items[random.integer(0, items.length)] as Item;
}

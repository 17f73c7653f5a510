import { randomFillSync, randomInt } from 'node:crypto';
import type { Random } from '../random.ts';

/** Returns a `Random` that uses the operating system's random number generator. */
export function nodeRandom(): Random {
  const pool = new BigUint64Array(POOL_WORDS);
  let next = POOL_WORDS;
  const word = (): bigint => {
    if (next === POOL_WORDS) {
      randomFillSync(pool);
      next = 0;
    }
    const value = pool[next] ?? 0n;
    next += 1;
    return value;
  };
  return {
    integer(from, to) {
      if (!Number.isSafeInteger(from) || !Number.isSafeInteger(to) || from >= to) {
        throw new RangeError(`integer: requires safe integers with from < to, got ${from} and ${to}`);
      }
      // Fast path without bigints, which are slow: a follower picks a new election timeout on every
      // heartbeat.
      if (to - from < RANDOM_INT_RANGE_LIMIT) return randomInt(from, to);
      const span = BigInt(to) - BigInt(from);
      // Use rejection sampling, because taking the remainder alone would be biased towards small values.
      const limit = WORD_VALUES - (WORD_VALUES % span);
      let sample = word();
      while (sample >= limit) sample = word();
      return Number(BigInt(from) + (sample % span));
    },
    bytes(length) {
      return randomFillSync(new Uint8Array(length));
    },
  };
}

const RANDOM_INT_RANGE_LIMIT = 2 ** 48;
const POOL_WORDS = 128;
const WORD_VALUES = 1n << 64n;

import { generateKeySync } from 'node:crypto';
import type { Random } from '../random.ts';

/**
 * Returns bytes of the system's secure generator. It takes them as a key, because applications' tests mock `randomUUID`,
 * `randomBytes` and the like, even before Kontiki is loaded, and two members must never get the same directory or identity.
 */
function secureBytes(length: number): Buffer {
  return length === 0 ? Buffer.alloc(0) : generateKeySync('hmac', { length: 8 * length }).export();
}

/** Returns random hexadecimal digits, for a unique name. */
export function randomHex(bytes: number = 16): string {
  return secureBytes(bytes).toString('hex');
}

/** Returns a `Random` that uses the operating system's random number generator. */
export function nodeRandom(): Random {
  return {
    integer(from, to) {
      if (!Number.isSafeInteger(from) || !Number.isSafeInteger(to) || from >= to) {
        throw new RangeError(`integer: requires safe integers with from < to, got ${from} and ${to}`);
      }
      // Fast path without bigints, which are slow: a follower picks a new election timeout on every
      // heartbeat.
      if (to - from <= SAMPLE_VALUES) return from + below(to - from);
      const span = BigInt(to) - BigInt(from);
      // Use rejection sampling, because taking the remainder alone would be biased towards small values.
      const limit = WORD_VALUES - (WORD_VALUES % span);
      let sample = word();
      while (sample >= limit) sample = word();
      return Number(BigInt(from) + (sample % span));
    },
    bytes(length) {
      return new Uint8Array(secureBytes(length));
    },
  };
}

const SAMPLE_BYTES = 6;
const SAMPLE_VALUES = 2 ** 48;
const POOL_BYTES = 1024 * SAMPLE_BYTES;
const WORD_VALUES = 1n << 64n;

let pool: Buffer = Buffer.alloc(0);
let offset = 0;

/** Returns a uniform integer below `span`, which is at most `SAMPLE_VALUES`, by rejection sampling. */
function below(span: number): number {
  if (offset === pool.length) [pool, offset] = [secureBytes(POOL_BYTES), 0];
  const sample = pool.readUIntBE(offset, SAMPLE_BYTES);
  offset += SAMPLE_BYTES;
  return sample < SAMPLE_VALUES - (SAMPLE_VALUES % span) ? sample % span : below(span);
}

const word = (): bigint => (BigInt(below(2 ** 32)) << 32n) | BigInt(below(2 ** 32));

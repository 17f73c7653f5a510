// Sets the seed of every randomized test that names none, so that a commit gets the same verdict in every run.
// Vitest loads this file before each test file, and .ci/first-hour.mjs imports it.
import * as fc from 'fast-check';

const text = process.env.KONTIKI_SEED?.trim() || '1';
export const SEED = Number(text);
if (!/^\d+$/.test(text) || SEED >= 2 ** 31)
  throw new Error(`KONTIKI_SEED must be a whole number below 2^31, but it is ${JSON.stringify(text)}`);

fc.configureGlobal({ seed: SEED });
// lab/support/default-seed.ts reads this variable, also in the programs that a test starts.
process.env.KONTIKI_LAB_SEED = String(SEED);

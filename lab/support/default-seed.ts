import * as fc from 'fast-check';

/** The lab draws seeds below this number. */
export const SEEDS = 2 ** 31;

/**
 * Returns the seed for a test whose options name none: fast-check's global seed, or else a new one. Kontiki's own tests
 * fix it with an internal variable (test/seed.mjs), because they also run the guide's programs and
 * the templates as users would write them.
 */
export function defaultSeed(): number {
  const { seed } = fc.readConfigureGlobal();
  // The seeds that fast-check prints can be negative.
  if (seed !== undefined) return (seed >>> 0) % SEEDS;
  const fixed = process.env.KONTIKI_LAB_SEED;
  return fixed === undefined ? Math.floor(Math.random() * SEEDS) : Number(fixed);
}

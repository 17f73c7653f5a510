/** The lab draws seeds below this number. */
export const SEEDS = 2 ** 31;

/**
 * Returns a new seed for a test whose options name none. Kontiki's own tests fix it with an internal variable
 * (test/seed.mjs), because they also run the guide's programs and the templates as users would write them.
 */
export function defaultSeed(): number {
  const fixed = process.env.KONTIKI_LAB_SEED;
  return fixed === undefined ? Math.floor(Math.random() * SEEDS) : Number(fixed);
}

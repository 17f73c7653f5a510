const TIMES = Number(process.env.KONTIKI_RUNS ?? 1);

/**
 * Returns the number of seeds for a randomized test: `base` times `KONTIKI_RUNS`, which `npm run campaign`
 * raises.
 */
export const runs = (base: number): number => base * TIMES;

/** Options for a test that needs only the shortest run. */
export const SMALL = { seed: 1, runs: 1, instances: 1, durationMs: 1000, faults: [], html: false } as const;
export const SHORT_LEASES = { coordinator: { ttlMs: 1000 }, node: { requestTimeoutMs: 1000 } };
/** A full round on one instance. */
export const ROUND = { ...SMALL, ...SHORT_LEASES, runs: undefined, rounds: 1, durationMs: 4000 } as const;

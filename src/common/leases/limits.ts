/** Replicas refuse a lease beyond these limits, so they are part of the format of coordination. */
export const LEASE_LIMITS = {
  leasesPerCommand: 1000,
  ttlMinMs: 100,
  ttlMaxMs: 30 * 24 * 3_600_000,
} as const;

export const DEFAULT_TTL_MS = 10_000;
export const DEFAULT_CLOCK_DRIFT_MAX_RATIO = 0.05;

/** The pause before an idempotent call is repeated. */
export const RETRY_MS = 25;

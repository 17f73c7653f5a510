import type { Coordinator } from '../../../../src/coordination/index.ts';

/** A coordinator's default. A restore must outlast such a lease even if its data does not show it. */
export const DEFAULT_TTL_MS = 10_000;
/** The key that shows that a lock was granted before the data was taken. */
const USED_LOCK = 'used-lock';

type Client = Pick<Coordinator, 'kv' | 'leases' | 'locks'>;

/** One grant of the drills' lock. The times are true ones. */
export interface Grant {
  readonly token: number;
  readonly atMs: number;
  /** When the holder would have given up, had it been cut off from then on. */
  readonly heldUntilMs: number;
}

export async function markLockUse({ kv, locks }: Client): Promise<void> {
  await locks.request(USED_LOCK, (lock) => kv.put(USED_LOCK, true, { ifLock: lock }));
}

/** A restore need not wait if its data has never had a lock (docs/reference/recovery.md#leases-of-the-former-cluster). */
export const showsLockUse = async ({ kv }: Client): Promise<boolean> => (await kv.get(USED_LOCK)) !== null;

/** The coordinator must be new to its cluster, or it would raise the tokens by itself. */
export async function takeGrant(
  { leases, locks }: Client,
  nowMs: () => number,
  { ttlMs = DEFAULT_TTL_MS, whileHeld = async (): Promise<void> => {} } = {},
): Promise<Grant> {
  const lease = await leases.grant({ ttlMs });
  return locks.request('restored', { lease }, async ({ token }) => {
    const atMs = nowMs();
    await whileHeld();
    return { token, atMs, heldUntilMs: nowMs() + lease.remainingMs };
  });
}

/** Compares the first grant of a new cluster with the last one of the former. Returns the violation, or null. */
export function checkSuccession(former: Grant, next: Grant, mustHaveWaited: boolean): string | null {
  if (next.token <= former.token) return `granted token ${next.token} after token ${former.token}`;
  const overlapMs = Math.ceil(former.heldUntilMs - next.atMs);
  return mustHaveWaited && overlapMs > 0
    ? `granted a lock ${overlapMs} ms before a holder that is cut off from the former cluster gives it up`
    : null;
}

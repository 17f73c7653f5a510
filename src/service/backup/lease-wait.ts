// A holder that cannot reach the new cluster keeps its lock until its lease expires. It gives that lease up before a time to
// live has passed on another machine's clock (common/leases), counted from its last renewal. The former cluster has
// stopped, so that renewal was before the restore began. A restore that waits for that long therefore outlasts the holder.
import { RecoveryRefused } from '../../storage/errors.ts';
import type { Replayed } from './replay-coordination.ts';

/** A coordinator's default. The data does not show the locks that were granted after it. */
const TTL_MS_MIN = 10_000;
/** A longer wait prolongs an outage so much that the operator must choose it. */
const UNASKED_MS_MAX = 60_000;

/**
 * Returns how long a restore or recovery must wait for the holders of the former cluster.
 *
 * @param choice - The option `waitForLeases`.
 * @throws RecoveryRefused if the wait would be long, and there is no choice.
 */
export function leaseWaitMs(
  { lastToken, ttlMaxMs, lockTtlMaxMs }: Replayed,
  choice: boolean | undefined,
): number {
  const forAllMs = Math.max(ttlMaxMs, TTL_MS_MIN);
  if (typeof choice === 'boolean') return choice ? forAllMs : 0;
  if (lastToken === 0) return 0;
  if (lockTtlMaxMs <= UNASKED_MS_MAX) return Math.max(lockTtlMaxMs, TTL_MS_MIN);
  throw new RecoveryRefused(
    'wrong-options',
    `a lock of the former cluster has a lease of ${lockTtlMaxMs / 1000} s, so its holder may still be working. ` +
      `Pass --wait-for-leases to wait ${forAllMs / 1000} s, or --no-wait-for-leases if the holders have stopped or that much ` +
      'time has passed since the cluster stopped. In a program, set `waitForLeases` to true or false',
  );
}

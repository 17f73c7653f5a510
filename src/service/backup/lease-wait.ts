// A holder that cannot reach the new cluster keeps its lock, its lease or its tasks until its lease expires. It gives that lease up
// before a time to live has passed on another machine's clock (common/leases), counted from its last renewal. The former cluster has
// stopped, so that renewal was before the restore began. A restore that waits for that long therefore outlasts the holder.
import { DEFAULT_TTL_MS } from '../../common/leases/limits.ts';
import { sleep } from '../../platform/timer.ts';
import type { StoragePlatform } from '../../storage/disk/storage-platform.ts';
import { RecoveryRefused } from '../../storage/errors.ts';
import type { FormerLockOptions } from '../../storage/offline/new-cluster.ts';

/** The leases in the data of one group. */
export interface FormerHolders {
  /** Whether the group has ever made a fencing token. The data does not show the holders that came after it. */
  readonly hasTokens: boolean;
  /** The longest time to live of any lease, or 0 if there is none. */
  readonly ttlMaxMs: number;
  /** The same for the leases that exclude other holders. */
  readonly lockTtlMaxMs: number;
}

export interface WaitOptions extends Pick<FormerLockOptions, 'waitForLeases'> {
  readonly platform: StoragePlatform;
  readonly signal?: AbortSignal | undefined;
  /** Carries out the wait for the former cluster's leases, for a caller that announces it. Default: a plain sleep. */
  readonly wait?: ((waitMs: number) => Promise<void>) | undefined;
}

/** A longer wait prolongs an outage so much that the operator must choose it. */
const UNASKED_MS_MAX = 60_000;

/**
 * Waits once for the holders of all groups of the former cluster.
 *
 * @throws RecoveryRefused if the wait would be long, and there is no choice.
 */
export async function outwait(groups: readonly FormerHolders[], options: WaitOptions): Promise<void> {
  const { platform, signal, waitForLeases } = options;
  const waitMs = leaseWaitMs(groups, waitForLeases);
  if (waitMs > 0) await (options.wait?.(waitMs) ?? sleep(platform.clock, waitMs, signal));
  signal?.throwIfAborted();
}

function leaseWaitMs(groups: readonly FormerHolders[], choice: boolean | undefined): number {
  const forAllMs = Math.max(DEFAULT_TTL_MS, ...groups.map(({ ttlMaxMs }) => ttlMaxMs));
  const forLocksMs = Math.max(DEFAULT_TTL_MS, ...groups.map(({ lockTtlMaxMs }) => lockTtlMaxMs));
  if (typeof choice === 'boolean') return choice ? forAllMs : 0;
  if (!groups.some(({ hasTokens }) => hasTokens)) return 0;
  if (forLocksMs <= UNASKED_MS_MAX) return forLocksMs;
  throw new RecoveryRefused(
    'wrong-options',
    `a lock or a worker of the former cluster has a lease of ${forLocksMs / 1000} s, so its holder may still be working. ` +
      `Pass --wait-for-leases to wait ${forAllMs / 1000} s, or --no-wait-for-leases if the holders have stopped or that much ` +
      'time has passed since the cluster stopped. In a program, set `waitForLeases` to true or false',
  );
}

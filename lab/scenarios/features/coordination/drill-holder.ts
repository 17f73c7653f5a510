import type { Leadership, Lease } from '../../../../src/coordination/index.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { ExternalClient } from '../../../worlds/workload/external-clients.ts';
import { DrillCoordinator } from './drill-coordinator.ts';

const LOCK = 'drill';
const KEY = 'drill';
/** No renewal is due during a drill, so a holder cannot learn of its loss before its successor has the lock. */
const TTL_MS = 24 * 3_600_000;

/** A client that holds a lease, a lock and a revision while its cluster is replaced. */
export interface DrillHolder {
  readonly client: ExternalClient;
  readonly user: DrillCoordinator;
  readonly lease: Lease;
  readonly lock: Leadership;
  readonly revision: number;
}

export async function takeLock(
  client: ExternalClient,
  clock: Clock,
  timeoutMs: number,
): Promise<DrillHolder> {
  const user = new DrillCoordinator(client, clock);
  const { coordinator, persist } = user;
  const lease = await persist(() => coordinator.leases.grant({ ttlMs: TTL_MS, timeoutMs }));
  const lock = await coordinator.elections.campaign(LOCK, null, { lease });
  const { revision } = await persist(() => coordinator.kv.put(KEY, 'holder', { ifLock: lock, timeoutMs }));
  return { client, user, lease, lock, revision };
}

/**
 * Throws unless the holder from the replaced cluster has lost its lock by the time of its first answer, and nothing
 * that it does with its lease, token or revision affects its successor. Closes that holder.
 */
export async function checkSuccession(
  former: DrillHolder,
  next: DrillHolder,
  timeoutMs: number,
): Promise<void> {
  const { lease, lock, revision } = former;
  const { kv } = former.user.coordinator;
  const ignore = (): void => {};
  await lease.renew({ timeoutMs }).catch(ignore);
  if (!lock.signal.aborted)
    throw new Error(
      `two clients hold the lock: one with token ${lock.token} of the former cluster, and one with token ${next.lock.token} of the new one`,
    );
  const { name, token } = lock;
  for (const stale of [{ ifLock: lock }, { ifLock: { name, token } }, { ifRevision: revision }, { lease }])
    await kv.put(KEY, `former holder, with ${Object.keys(stale)}`, { ...stale, timeoutMs }).catch(ignore);
  await lock.resign();
  await lease.revoke({ timeoutMs }).catch(ignore);
  await closeHolder(former);
  const { coordinator, persist } = next.user;
  const options = { timeoutMs, consistency: 'linearizable' } as const;
  const entry = await persist(() => coordinator.kv.get(KEY, options));
  if (entry?.value !== 'holder') throw new Error(`the new cluster accepted a write of the ${entry?.value}`);
  const leader = await persist(() => coordinator.elections.leader(LOCK, options));
  if (leader?.token !== next.lock.token)
    throw new Error("the former cluster's holder ended its successor's lock");
}

export async function closeHolder({ user, client }: DrillHolder): Promise<void> {
  await user.close();
  await client.close();
}

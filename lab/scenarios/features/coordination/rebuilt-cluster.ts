import { Compacted } from '../../../../src/common/subscriptions/cursor-errors.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { ExternalClient } from '../../../worlds/workload/external-clients.ts';
import { DrillCoordinator } from './drill-coordinator.ts';
import { LOCKS, type Transition } from './records.ts';

/**
 * Throws unless a restored or recovered cluster has voided all leases, and issues only revisions and tokens above
 * those of the former cluster. A watch from a revision of the former cluster must fail.
 */
export async function checkRebuiltCluster(
  former: readonly Transition[],
  client: ExternalClient,
  clock: Clock,
  timeoutMs: number,
): Promise<void> {
  const { coordinator, persist, close } = new DrillCoordinator(client, clock);
  const formerRevision = former.at(-1)?.revision ?? 0;
  const tokens = former.flatMap(({ queues }) => Object.values(queues).flat()).map(([, , token]) => token);
  const formerToken = tokens.reduce((highest, token) => Math.max(highest, token), 0);
  const { revision } = await persist(() => coordinator.kv.put('a/1', 'rebuilt', { timeoutMs }));
  if (revision <= formerRevision)
    throw new Error(
      `the new cluster issued revision ${revision}, but the former one had reached ${formerRevision}`,
    );
  const { leases } = await persist(() => coordinator.status({ timeoutMs, consistency: 'linearizable' }));
  if (leases > 0) throw new Error(`the new cluster still has ${leases} leases of the former one`);
  const isRefused = await persist(async () => {
    const watch = coordinator.kv.watch({ fromRevision: formerRevision + 1 });
    return watch.ready().then(
      () => false,
      (error: unknown) => error instanceof Compacted || Promise.reject(error),
    );
  });
  if (!isRefused && formerRevision > 0)
    throw new Error(`the new cluster continued a watch from revision ${formerRevision} of the former one`);
  const lease = await persist(() => coordinator.leases.grant({ timeoutMs }));
  const token = await coordinator.locks.request(LOCKS[0], { lease }, (lock) => lock.token);
  if (token <= formerToken)
    throw new Error(`the new cluster issued token ${token}, but the former one had reached ${formerToken}`);
  await close();
}

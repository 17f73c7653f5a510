import { KontikiError } from '../../../src/common/errors.ts';
import { Compacted } from '../../../src/common/subscriptions/cursor-errors.ts';
import { type CoordinationCluster, Coordinator } from '../../../src/coordination/index.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import type { ExternalClient } from '../external-clients.ts';
import { PausableThread } from './pausable-thread.ts';
import { LOCKS, type Transition } from './records.ts';

/** Tiny limits of a scenario can refuse a call many times. */
const ATTEMPTS_MAX = 50;
const RETRY_MS = 100;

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
  const thread = new PausableThread(clock, 1);
  const cluster = thread.connect(client as unknown as CoordinationCluster, clock.now);
  const coordinator = new Coordinator<string>(cluster, { platform: { clock: thread.clock } });
  const persist = async <Result>(call: () => Promise<Result>): Promise<Result> => {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await call();
      } catch (error) {
        if (!(error instanceof KontikiError) || attempt === ATTEMPTS_MAX) throw error;
        await thread.sleep(RETRY_MS);
      }
    }
  };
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
  await coordinator.close();
  thread.kill();
}

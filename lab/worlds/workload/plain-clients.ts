// What the lab's own clients, and not the cluster, contribute to the figures of a run.
import type { WorkloadSpec } from '../../model/scenario/scenario.ts';
import type { Outage } from './availability.ts';
import { isExternal } from './external-clients.ts';
import type { Operation } from './history.ts';

/** Timers of real processes can fire slightly early. */
const TIMER_TOLERANCE_MS = 2;

export const TIMEOUT_ADVICE =
  "the timeout of the lab's plain clients decided this figure: set `outside: all` in `workload` to measure with `kontiki/client`";

/**
 * Whether an outage ended only because a plain client gave up on a silent replica, and tried another. Such a client stays
 * with its replica for the whole timeout, whereas `kontiki/client` follows a new leader at once.
 */
export function endedWithTimeout(
  outage: Outage,
  operations: readonly Operation[],
  workload: WorkloadSpec,
): boolean {
  const last = operations.find(({ outcome }) => outcome?.kind === 'ok' && outcome.atMs === outage.toMs);
  if (last === undefined || isExternal(last.client, workload) || workload.service?.alone === true)
    return false;
  const previous = operations.findLast(({ client, id }) => client === last.client && id < last.id);
  // A write in a session is retried within the same operation.
  return [last, previous].some(
    (one) =>
      one?.outcome != null &&
      one.outcome.atMs > outage.fromMs &&
      one.outcome.atMs - one.calledAtMs >= workload.timeoutMs - TIMER_TOLERANCE_MS,
  );
}

/** Returns how many operations a second the regular clients began in an interval and had acknowledged. */
export function achievedRate(
  operations: readonly Operation[],
  { clients }: WorkloadSpec,
  { fromMs, toMs }: Pick<Outage, 'fromMs' | 'toMs'>,
): number {
  const acknowledged = operations.filter(
    ({ client, calledAtMs, outcome }) => client < clients && calledAtMs <= toMs && outcome?.kind === 'ok',
  );
  return Math.round((acknowledged.length * 10_000) / (toMs - fromMs)) / 10;
}

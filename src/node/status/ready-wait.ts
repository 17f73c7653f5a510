import { Closed, ReadFailed } from '../../common/errors.ts';
import { AwaitedRequest } from '../../common/requests/awaited-request.ts';
import { type GiveUp, type RequestLimits, refusalOf } from '../../common/requests/request.ts';
import { Timer } from '../../platform/timer.ts';
import type { AnyNodeParts } from '../runtime/served-parts.ts';
import { statusOf } from './status.ts';

/** How often readiness is polled. A node can be unready for many reasons, and no event covers them all. */
const POLL_INTERVAL_MS = 50;

/**
 * Resolves once the node is ready.
 *
 * @throws ReadFailed on timeout or abort, with the reason that the node is not ready.
 * @throws Closed if the node stops.
 */
export function waitUntilReady(parts: AnyNodeParts, options: RequestLimits): Promise<void> {
  const { clock, replica } = parts;
  const giveUp: GiveUp = (_inLog, why, interruption) => {
    const reason = statusOf(parts).notReady;
    const message =
      reason === null
        ? `the wait for readiness was cancelled: ${why}`
        : `this replica is not ready: ${why}; ${reason}`;
    return new ReadFailed(message, interruption);
  };
  const refused = refusalOf(options, giveUp);
  if (refused !== null) return Promise.reject(refused);
  const timer = new Timer(clock);
  const settled = new AbortController();
  const request = new AwaitedRequest<void>(clock, options, giveUp, () => {
    timer.stop();
    settled.abort();
  });
  const poll = (): void => {
    if (request.settled) return;
    const { stopped } = replica;
    if (stopped !== undefined) request.fail(new Closed(stopped));
    else if (statusOf(parts).notReady === null) request.succeed();
    else timer.start(POLL_INTERVAL_MS, poll);
  };
  poll();
  // A read proves that the replica is current as soon as it knows the leader (raft/reads/freshness.ts). If the read
  // fails, heartbeats still do.
  if (!request.settled) parts.reads.uncountedBarrier(settled.signal).then(poll, () => {});
  return request.promise;
}

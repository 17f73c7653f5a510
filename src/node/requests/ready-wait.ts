import { Closed, ReadFailed } from '../../common/errors.ts';
import { AwaitedRequest } from '../../common/requests/awaited-request.ts';
import { type GiveUp, type RequestOptions, refusalOf } from '../../common/requests/request.ts';
import type { Clock, TimerHandle } from '../../platform/clock.ts';

/** How often readiness is polled. A node can be unready for many reasons, and no event covers them all. */
const POLL_INTERVAL_MS = 50;

export interface ReadySource {
  /** Returns why the node is not ready, or null if it is ready. */
  whyNotReady(): string | null;
  /** Returns undefined while the node runs. After it stops, returns the cause, or null for a normal close. */
  stopped(): Error | null | undefined;
}

/**
 * Resolves once the node is ready.
 *
 * @throws ReadFailed on timeout or abort, with the reason that the node is not ready.
 * @throws Closed if the node stops.
 */
export function waitUntilReady(
  source: ReadySource,
  clock: Clock,
  options: RequestOptions & { readonly timeoutMs: number },
): Promise<void> {
  const giveUp: GiveUp = (_inLog, why, cause) => {
    const reason = source.whyNotReady();
    const message =
      reason === null
        ? `the wait for readiness was cancelled: ${why}`
        : `this replica is not ready: ${why}; ${reason}`;
    return new ReadFailed(message, { cause });
  };
  const refused = refusalOf(options, giveUp);
  if (refused !== null) return Promise.reject(refused);
  let timer: TimerHandle | null = null;
  const request = new AwaitedRequest<void>(clock, options, giveUp, () => {
    if (timer !== null) clock.clearTimer(timer);
  });
  const poll = (): void => {
    const stopped = source.stopped();
    if (stopped !== undefined) request.fail(new Closed(stopped));
    else if (source.whyNotReady() === null) request.succeed();
    else timer = clock.setTimer(POLL_INTERVAL_MS, poll);
  };
  poll();
  return request.promise;
}

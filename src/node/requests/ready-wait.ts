import type { Clock, TimerHandle } from '../../doors/clock.ts';
import { Closed, ReadFailed } from '../errors.ts';
import { AwaitedRequest } from './awaited-request.ts';
import { type GiveUp, type RequestOptions, refusalOf } from './request.ts';

/** Of a node that is not ready yet. Its reasons are many, and no event tells of them all. */
const LOOK_EVERY_MS = 50;

export interface ReadySource {
  /** null: it is. */
  whyNotReady(): string | null;
  /** undefined while it runs; then why it stopped. */
  stopped(): Error | null | undefined;
}

/** @throws ReadFailed with what it still waits for, Closed */
export function waitUntilReady(
  source: ReadySource,
  clock: Clock,
  options: RequestOptions & { readonly timeoutMs: number },
): Promise<void> {
  const giveUp: GiveUp = (_inLog, why, cause) => {
    const reason = source.whyNotReady();
    const told = reason === null ? `nobody waited: ${why}` : `this replica is not ready: ${why}; ${reason}`;
    return new ReadFailed(told, { cause });
  };
  const refused = refusalOf(options, giveUp);
  if (refused !== null) return Promise.reject(refused);
  let timer: TimerHandle | null = null;
  const request = new AwaitedRequest<void>(clock, options, giveUp, () => {
    if (timer !== null) clock.clearTimer(timer);
  });
  const look = (): void => {
    const stopped = source.stopped();
    if (stopped !== undefined) request.fail(new Closed(stopped));
    else if (source.whyNotReady() === null) request.succeed();
    else timer = clock.setTimer(LOOK_EVERY_MS, look);
  };
  look();
  return request.promise;
}

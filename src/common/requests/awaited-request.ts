import type { Clock } from '../../platform/clock.ts';
import { AwaitingCaller } from './caller.ts';
import { type GiveUp, Request, type RequestLimits } from './request.ts';
import { dedicatedTimers } from './shared-timer.ts';

/** A request with its own promise and timer, for infrequent operations such as membership changes. */
export class AwaitedRequest<T> extends Request<T> {
  readonly promise: Promise<T>;

  constructor(clock: Clock, limits: RequestLimits, giveUp: GiveUp, onSettled: () => void) {
    const caller = new AwaitingCaller<T>();
    super(dedicatedTimers(clock), limits, {
      giveUp,
      onSucceeded(value) {
        onSettled();
        caller.resolve(value);
      },
      onFailed(error) {
        onSettled();
        caller.reject(error);
      },
    });
    this.promise = caller.promise;
  }
}

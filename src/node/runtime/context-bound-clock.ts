import { AsyncResource } from 'node:async_hooks';
import type { Clock } from '../../platform/clock.ts';

/**
 * Wraps a node's clock so that every callback runs in the async context (AsyncLocalStorage) that is current
 * now, regardless of which caller set the timer.
 *
 * All background work of a node starts from its clock. Without this wrapper, the work would inherit the
 * context of the first caller in an event-loop turn, apply other callers' commands in that context, and keep
 * the context alive for as long as one timer sets the next.
 */
export function bindClockToAsyncContext(clock: Clock): Clock {
  const resource = new AsyncResource('KontikiNode');
  const run: (callback: () => void) => void = resource.runInAsyncScope;
  return {
    now: clock.now.bind(clock),
    wall: clock.wall.bind(clock),
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, run.bind(resource, callback)),
    clearTimer: clock.clearTimer.bind(clock),
    endOfTurn: (callback) => clock.endOfTurn(run.bind(resource, callback)),
  };
}

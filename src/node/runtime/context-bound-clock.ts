import { AsyncResource } from 'node:async_hooks';
import type { Clock } from '../../platform/clock.ts';
import { nodeClock } from '../../platform/system/node-clock.ts';

/**
 * Wraps a node's clock so that every callback runs in the async context (AsyncLocalStorage) that is current
 * now, regardless of which caller set the timer.
 *
 * All background work of a node starts from its clock. Without this wrapper, the work would inherit the
 * context of the first caller in an event-loop turn, apply other callers' commands in that context, and keep
 * the context alive for as long as one timer sets the next.
 *
 * @param given - The program's own clock, whose methods it may replace later. Default: the system's clock.
 */
export function bindClockToAsyncContext(given?: Clock): Clock {
  const clock = given ?? nodeClock();
  const resource = new AsyncResource('KontikiNode');
  const run: (callback: () => void) => void = resource.runInAsyncScope;
  const { slices } = clock;
  return {
    now: given ? () => given.now() : clock.now,
    wall: given ? () => given.wall() : clock.wall,
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, run.bind(resource, callback)),
    clearTimer: (handle) => clock.clearTimer(handle),
    endOfTurn: (callback) => clock.endOfTurn(run.bind(resource, callback)),
    slices: slices && {
      stepsMax: slices.stepsMax,
      schedule: (resume) => slices.schedule((sliceMs) => resource.runInAsyncScope(resume, null, sliceMs)),
    },
  };
}

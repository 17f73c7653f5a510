import type { Clock } from '../clock.ts';
import { nodeClock } from './node-clock.ts';

/** Returns a clock that keeps the current timers when the global ones are replaced. */
export function captureClock(): Clock {
  // Jest removes `setImmediate` in its jsdom environment, where the import must still succeed.
  const { setTimeout, clearTimeout, setImmediate } = globalThis;
  const { now } = Date;
  return nodeClock({
    setTimeout,
    clearTimeout,
    setImmediate,
    performance: { now: performance.now.bind(performance) },
    // A test may fake only the date, to choose when its jobs are due.
    Date: { now: () => (globalThis.setTimeout === setTimeout ? Date.now() : now()) },
  });
}

import { AsyncResource } from 'node:async_hooks';
import timers from 'node:timers';
import { captureStack, isCalledByPackage } from '../call-site.ts';
import type { TimerClock } from '../environment.ts';
import { realNow } from '../real-clock.ts';

/** Fake timers, and the scripts of other tests, replace these functions later. */
const real = { setTimeout: timers.setTimeout, clearTimeout: timers.clearTimeout };

interface PendingTimer {
  /** The stack of the call that created the timer. */
  readonly site: object;
  readonly remainingMs: () => number;
  readonly fire: () => void;
  cancel: () => void;
}

/**
 * Continues in real time the timers that packages have set in the scripts of one test. A package outlives the test,
 * and may wait for its timer before it sets another, as an exporter of batches does. The script cannot await such a
 * timer, so dropping it would disable the package for the rest of the process.
 */
export class PackageTimers {
  readonly #pending = new Set<PendingTimer>();
  #realSinceMs: number | null = null;

  /** Returns the clock for a timer that the calling code is creating. It follows `simulated` until the test settles. */
  clockFor(simulated: TimerClock): TimerClock {
    const site = captureStack();
    const context = new AsyncResource('KontikiTimer');
    return {
      now: () => simulated.now() + (this.#realSinceMs === null ? 0 : realNow() - this.#realSinceMs),
      setTimer: (delayMs, callback) => {
        const dueMs = simulated.now() + delayMs;
        const timer: PendingTimer = {
          site,
          remainingMs: () => dueMs - simulated.now(),
          fire: () => {
            this.#pending.delete(timer);
            context.runInAsyncScope(callback);
          },
          cancel: () => {},
        };
        if (this.#realSinceMs === null) this.#simulate(timer, simulated, delayMs);
        else continueIfOfPackage(timer);
        return { timer };
      },
      clearTimer: ({ timer }) => {
        this.#pending.delete(timer as PendingTimer);
        (timer as PendingTimer).cancel();
      },
    };
  }

  /** Call it once no seed is left, because a real timer would disturb the next one. */
  continueInRealTime(): void {
    this.#realSinceMs = realNow();
    for (const timer of this.#pending) continueIfOfPackage(timer);
    this.#pending.clear();
  }

  #simulate(timer: PendingTimer, simulated: TimerClock, delayMs: number): void {
    const handle = simulated.setTimer(delayMs, timer.fire);
    timer.cancel = () => simulated.clearTimer(handle);
    this.#pending.add(timer);
  }
}

/** The timer must not keep the test's process alive. */
function continueIfOfPackage(timer: PendingTimer): void {
  if (!isCalledByPackage(timer.site)) return;
  const handle = real.setTimeout(timer.fire, Math.max(1, timer.remainingMs())).unref();
  timer.cancel = () => real.clearTimeout(handle);
}

import type { Violation } from '../../../checkers/checker.ts';

const POLL_INTERVAL_MS = 20;
/**
 * An event loop that runs late by at most this many milliseconds is normal, and is not reported as a
 * scheduling delay.
 */
const TOLERANCE_MS = 10;
/**
 * A missed deadline makes the run undecided instead of failed if the operating system left one of its
 * processes unscheduled for more than this fraction of the time limit.
 */
const DELAYED_FRACTION_MAX = 0.2;

/** An interval during which a process was ready to run but was not scheduled. */
export interface SchedulingDelay {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * Calls `onDelay` whenever this process's event loop runs late. Does not keep the process alive. Returns a
 * function that stops watching.
 */
export function watchSchedulingDelays(
  nowMs: () => number,
  onDelay: (delay: SchedulingDelay) => void,
): () => void {
  let dueAt = nowMs() + POLL_INTERVAL_MS;
  const timer = setInterval(() => {
    const now = nowMs();
    if (now - dueAt > TOLERANCE_MS) onDelay({ fromMs: dueAt, toMs: now });
    dueAt = now + POLL_INTERVAL_MS;
  }, POLL_INTERVAL_MS);
  timer.unref();
  return () => clearInterval(timer);
}

/** Returns how many milliseconds of the given delays fall within the interval. */
export function totalDelayWithin(all: readonly SchedulingDelay[], { fromMs, toMs }: SchedulingDelay): number {
  return all.reduce(
    (sum, one) => sum + Math.max(0, Math.min(one.toMs, toMs) - Math.max(one.fromMs, fromMs)),
    0,
  );
}

/**
 * If the violation is a missed deadline, and the operating system left one of the processes unscheduled for
 * over a fifth of the time limit, returns it marked as undecided. Otherwise returns it unchanged.
 */
export function discountIfDelayed(
  violation: Violation,
  delays: Iterable<readonly [process: string, all: readonly SchedulingDelay[]]>,
): Violation {
  const { withinMs, atMs, message } = violation;
  if (withinMs === undefined) return violation;
  for (const [process, all] of delays) {
    const ms = totalDelayWithin(all, { fromMs: atMs - withinMs, toMs: atMs });
    if (ms <= DELAYED_FRACTION_MAX * withinMs) continue;
    const why = `the host did not schedule the process of ${process} for ${Math.round(ms)} ms of that time`;
    return { ...violation, message: `${message}; ${why}`, undecided: true, withheld: true };
  }
  return violation;
}

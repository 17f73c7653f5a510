const LOOK_EVERY_MS = 20;
/** Delays up to this length are normal for any event loop, and are not reported. */
const NO_MATTER_MS = 10;

/** An interval during which a process was ready to run but was not scheduled. */
export interface Withheld {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * Calls `onDelay` whenever this process's event loop runs late. Does not keep the process alive. Returns a
 * function that stops watching.
 */
export function watchLateness(nowMs: () => number, late: (withheld: Withheld) => void): () => void {
  let dueAt = nowMs() + LOOK_EVERY_MS;
  const timer = setInterval(() => {
    const now = nowMs();
    if (now - dueAt > NO_MATTER_MS) late({ fromMs: dueAt, toMs: now });
    dueAt = now + LOOK_EVERY_MS;
  }, LOOK_EVERY_MS);
  timer.unref();
  return () => clearInterval(timer);
}

/** Returns how many milliseconds of the given delays fall within the interval. */
export function withheldWithin(all: readonly Withheld[], { fromMs, toMs }: Withheld): number {
  return all.reduce(
    (sum, one) => sum + Math.max(0, Math.min(one.toMs, toMs) - Math.max(one.fromMs, fromMs)),
    0,
  );
}

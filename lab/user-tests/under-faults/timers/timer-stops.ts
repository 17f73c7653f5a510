import type { LateTimer } from './late-timer.ts';
import type { Deadline } from './pending-timers.ts';

/**
 * A timer that repeats every second would need millions of stops. After this many between two commands it fires only at the
 * stops of other timers, which stay punctual.
 */
const STOPS_PER_TIMER = 10;
/** This limit is for timers that repeat under new names. */
const STOPS_MAX = 500;

/** The timers of a standalone run. */
export interface StoppedFor {
  /** Returns the deadlines up to `withinMs` from now. */
  deadlinesWithin(withinMs: number): readonly Deadline[];
  /** Called with each timer whose deadline a step is about to pass. */
  onLate(timer: LateTimer): void;
}

/** Divides `elapsedMs` into steps that end at deadlines. The caller fires the due timers before it takes the next step. */
export function* stepsBetweenTimers(elapsedMs: number, timers: StoppedFor): Generator<number> {
  const stops = new Map<string, number>();
  let leftMs = elapsedMs;
  for (let count = 0; count === 0 || leftMs > 0; count += 1) {
    const deadlines = timers.deadlinesWithin(leftMs).toSorted((a, b) => a.inMs - b.inMs);
    const isAwaited = ({ name }: Deadline): boolean =>
      count < STOPS_MAX && (stops.get(name) ?? 0) < STOPS_PER_TIMER;
    const stepMs = Math.max(0, deadlines.find(isAwaited)?.inMs ?? leftMs);
    for (const deadline of deadlines.filter(({ inMs }) => inMs <= stepMs)) {
      const { name, inMs } = deadline;
      if (isAwaited(deadline)) stops.set(name, (stops.get(name) ?? 0) + 1);
      else if (inMs < stepMs) timers.onLate({ name, lateMs: stepMs - inMs });
    }
    leftMs -= stepMs;
    yield stepMs;
  }
}

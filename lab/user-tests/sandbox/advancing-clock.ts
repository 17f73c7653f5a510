import type { SimulatedClock } from '../../worlds/world/simulated/engine/clock.ts';

/** The wall clock of a computer. */
export type WallClock = Pick<SimulatedClock, 'wallMs' | 'setBackMs'>;

/** Returns a wall clock that hides its steps back, so that the user's date waits whenever `wallMs` is behind it. */
export function forwardOnly(wallMs: () => number): WallClock {
  return {
    get wallMs() {
      return wallMs();
    },
    setBackMs: 0,
  };
}

/** The two clocks of the user's code, in milliseconds. They are equal until the wall clock is set back. */
export interface UserClocks {
  /** The time of `Date`. */
  readonly now: () => number;
  /** The time of `performance.now`, `process.hrtime` and `process.uptime`, which never goes back. */
  readonly monotonicNow: () => number;
}

interface ClockOptions {
  /**
   * Each read advances the clocks by this much. Simulated time does not pass while the user's code runs, so a loop that
   * waits for the clock would otherwise never end.
   */
  readonly readMs: number;
  /** The monotonic time before the first read. */
  readonly fromMs: number;
  /** Called with the date at each read of either clock. */
  readonly onRead: (dateMs: number) => void;
}

/** Returns clocks that follow `wall`. */
export function advancingClocks(wall: WallClock, { readMs, fromMs, onRead }: ClockOptions): UserClocks {
  let latestMs = fromMs;
  const monotonicNow = (): number => {
    latestMs = Math.max(latestMs + readMs, wall.wallMs + wall.setBackMs);
    onRead(latestMs - wall.setBackMs);
    return latestMs;
  };
  return { now: () => monotonicNow() - wall.setBackMs, monotonicNow };
}

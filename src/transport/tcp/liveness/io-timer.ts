import type { Clock, TimerHandle } from '../../../platform/clock.ts';
import { Timer } from '../../../platform/timer.ts';

/**
 * Returns a timer for concluding that a socket is silent or has not connected. After a blocked event loop,
 * Node.js fires timers before it reports what has arrived meanwhile. This timer's callback therefore waits
 * for two polls for I/O, and their handlers can still stop it. One poll is not enough, because a socket
 * begins to connect only in the poll that reports its DNS lookup.
 */
export function ioTimer(clock: Clock): Timer {
  let pending: TimerHandle | null = null;
  return new Timer({
    setTimer(delayMs, callback) {
      const fire = (): void => {
        if (pending === handle) callback();
      };
      const handle = clock.setTimer(delayMs, () => clock.endOfTurn(() => clock.endOfTurn(fire)));
      pending = handle;
      return handle;
    },
    clearTimer(handle) {
      pending = null;
      clock.clearTimer(handle);
    },
  });
}

import { Socket } from 'node:net';
import { MessageChannel } from 'node:worker_threads';
import { InvalidOptions } from '../common/errors.ts';
import type { Clock } from '../platform/clock.ts';
import { nodeClock } from '../platform/node-clock.ts';
import { Timer } from '../platform/timer.ts';

/**
 * A clock with the timers that existed when this module was loaded. The replicas run in real time whatever a test does
 * to the application's thread, so calls and lease renewals must do so too.
 */
export const realClock: Clock = nodeClock({
  setTimeout,
  clearTimeout,
  // Jest removes this global in its jsdom environment, where the import must still succeed.
  setImmediate: globalThis.setImmediate,
  performance: { now: performance.now.bind(performance) },
  Date: { now: Date.now },
});

const ROUND_MS = 50;
const ROUNDS_MAX = 20;

/**
 * Rejects if the clock is stopped. The limit is the timeout of an unconnected socket, which no library of fake timers
 * replaces. Each round takes a turn of the event loop, so a busy thread is not mistaken for a stopped clock.
 */
export async function assertTimersRun(clock: Clock): Promise<void> {
  const timer = new Timer(clock);
  const limit = new Socket();
  // The timeout of a socket does not keep the process alive, but a port with a listener does.
  const port = new MessageChannel().port1.on('message', () => {});
  const isRunning = await new Promise<boolean>((resolve) => {
    let rounds = 0;
    timer.start(1, () => clock.endOfTurn(() => resolve(true)));
    limit.setTimeout(ROUND_MS).on('timeout', () => {
      if (++rounds < ROUNDS_MAX) limit.setTimeout(ROUND_MS);
      else resolve(false);
    });
  });
  timer.stop();
  limit.destroy();
  port.close();
  if (isRunning) return;
  throw new InvalidOptions([
    'fake timers have stopped the clock that the service needs. Enable them only after `kontiki/service` has been ' +
      "imported, and do not combine them with `thread: 'main'`. To test in simulated time, use `serviceUnderFaults`",
  ]);
}

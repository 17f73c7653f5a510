import { Socket } from 'node:net';
import { MessageChannel } from 'node:worker_threads';
import { InvalidOptions } from '../common/errors.ts';
import type { Clock } from '../platform/clock.ts';
import { captureClock } from '../platform/system/node-captured-clock.ts';
import { nodeClock } from '../platform/system/node-clock.ts';
import { Timer } from '../platform/timer.ts';

const ROUND_MS = 50;
const ROUNDS_MAX = 20;

let captured = captureClock();

/**
 * Resolves with a clock that runs in real time. The replicas do so whatever a test does to the application's thread, so
 * calls and lease renewals must do so too.
 *
 * @param needsGlobals - Whether the replicas run on this thread, where they use the global timers.
 * @throws InvalidOptions if fake timers prevent that.
 */
export async function realClock(needsGlobals: boolean): Promise<Clock> {
  // The timers may have been fake only while this module was loaded.
  const isStopped = !(await runs(captured));
  if (isStopped) captured = captureClock();
  if (!(isStopped || needsGlobals) || (await runs(nodeClock()))) return captured;
  throw new InvalidOptions([
    'fake timers have stopped the clock that the service needs. Enable them only after `kontiki/service` has been ' +
      "imported, and do not combine them with `thread: 'main'` or a `module` that is an object. " +
      'To test in simulated time, use `serviceUnderFaults`',
  ]);
}

/**
 * Tests whether the clock runs. The limit is the timeout of an unconnected socket, which no library of fake timers
 * replaces. Each round takes a turn of the event loop, so a busy thread is not mistaken for a stopped clock.
 */
async function runs(clock: Clock): Promise<boolean> {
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
  return isRunning;
}

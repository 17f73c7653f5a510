import { appendFileSync } from 'node:fs';
import { inspect } from 'node:util';
import type { Death } from '../protocol.ts';

/** The time that a program's own handler of uncaught errors may take to log the error and shut down. */
const HANDLER_SECONDS = 10;

/**
 * Writes down the error if this process dies of an uncaught one. Neither the exit code nor the output shows that, because a
 * deliberate exit has the same code, and the output may be redirected. A program that handles the error and goes on is not affected.
 */
export function recordDeath(file: string): void {
  let last: { readonly error: unknown; readonly atSeconds: number } | null = null;
  const remember = (error: unknown): void => {
    // `uptime` is the one clock that a scenario does not shift.
    last = { error, atSeconds: process.uptime() };
  };
  process.on('uncaughtExceptionMonitor', remember);
  // The monitor misses a rejection that has a listener. A listener of ours would keep a rejection from ending the program.
  process.emit = new Proxy(process.emit, {
    apply(emit, self, args) {
      if (args[0] === 'unhandledRejection' && process.listenerCount(args[0]) > 0) remember(args[1]);
      return Reflect.apply(emit, self, args);
    },
  });
  process.on('exit', (code) => {
    if (code === 0 || last === null || process.uptime() - last.atSeconds > HANDLER_SECONDS) return;
    const { error } = last;
    const details = inspect(error);
    const headline = error instanceof Error ? `${error.name}: ${error.message}` : details;
    appendFileSync(file, `${JSON.stringify({ pid: process.pid, headline, details } satisfies Death)}\n`);
  });
}

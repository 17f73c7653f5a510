import { nodeClock } from '../platform/system/node-clock.ts';

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;
/** npm and watchers pass on a Ctrl-C that the terminal has already sent, and that must not interrupt the close. */
const REPEATED_WITHIN_MS = 1000;

/**
 * Aborts `stopping` on SIGINT and SIGTERM. A listener disables the default exit, so if the signal has no other listener, this one
 * closes the service and ends the process. Otherwise the server finishes its requests, which still need the service.
 *
 * @param close - Returns null if the service was never used. The signal then has its default effect, so that a build or a script
 *   that only imports the application's module does not report success.
 */
export function stopOnSignals(stopping: AbortController, close: () => Promise<void> | null): void {
  // The listener comes first, so that it sees a `once` of the server. It is gone when the others run, because a library such as
  // signal-exit ends the process only if it is the last listener.
  for (const signal of SIGNALS)
    process.prependOnceListener(signal, () => {
      stopping.abort();
      if (process.listenerCount(signal) > 0) return;
      const closed = close();
      if (closed === null) {
        process.kill(process.pid, signal);
        // The first process of a container is still running here. These are the codes that a shell reports.
        process.exit(signal === 'SIGINT' ? 130 : 143);
      }
      const ignore = (): void => {};
      process.on(signal, ignore);
      nodeClock().setTimer(REPEATED_WITHIN_MS, () => process.off(signal, ignore));
      // Raising the signal again would not end the first process of a container.
      void closed.then(() => process.exit());
    });
}

// Closes an HTTP server on Ctrl-C or SIGTERM.
import type { Server } from 'node:http';

/** This is a little more than the timeout of a call to the cluster. */
const REQUESTS_END_WITHIN_MS = 6000;
/** npm and `node --watch` pass on a Ctrl-C that the terminal has already sent, and that must not count as a second one. */
const REPEATED_WITHIN_MS = 250;

/** The server finishes its requests in progress, and then emits `close`. A second Ctrl-C ends the process at once. */
export function closeOnSignals(server: Server, onStopping: () => void): void {
  let isStopping = false;
  let requests = 0;

  // `server.close` alone would wait for a browser's spare connection, on which no request ever arrives.
  function disconnectIfDone(): void {
    if (isStopping && requests === 0) server.closeAllConnections();
  }

  function stop(): void {
    if (isStopping) return;
    isStopping = true;
    onStopping();
    server.close();
    disconnectIfDone();
    setTimeout(() => server.closeAllConnections(), REQUESTS_END_WITHIN_MS).unref();
    setTimeout(() => process.on('SIGINT', () => process.exit(130)), REPEATED_WITHIN_MS).unref();
  }

  server.prependListener('request', (_, response) => {
    if (isStopping) response.setHeader('connection', 'close');
    requests += 1;
    response.on('close', () => {
      requests -= 1;
      disconnectIfDone();
    });
  });
  process.on('SIGINT', stop).on('SIGTERM', stop);
}

import { LOGGER_FAILED, log, type PlainLogger } from '../../common/plain-logger.ts';
import { codeOf } from '../../platform/thrown-value.ts';

/** One listener serves all services of a thread, because Node warns of more than ten. */
const loggers: PlainLogger[] = [];

/**
 * Copies Kontiki's process warnings on this thread to a logger, until the returned function is called. They come from
 * code that has no logger of its own, such as the SQL writer and the certificate checks of clients.
 */
export function logProcessWarnings(logger: PlainLogger): () => void {
  if (loggers.push(logger) === 1) process.on('warning', onWarning);
  return () => {
    loggers.splice(loggers.indexOf(logger), 1);
    if (loggers.length === 0) process.off('warning', onWarning);
  };
}

function onWarning(warning: Error): void {
  // A logger that has failed would fail again on that report, without end.
  if (warning.name !== 'KontikiWarning' || codeOf(warning) === LOGGER_FAILED) return;
  for (const logger of new Set(loggers)) log(logger, 'warn', { err: warning }, warning.message);
}

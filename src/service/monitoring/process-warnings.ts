import { LOGGER_FAILED, log, type PlainLogger } from '../../common/plain-logger.ts';
import { codeOf } from '../../platform/thrown-value.ts';

/** One listener serves all services of a thread, because Node warns of more than ten. */
const loggers: PlainLogger[] = [];
/** The codes of the warnings whose source has called its logger itself. */
const ALREADY_LOGGED = new Set<string | null>([LOGGER_FAILED, 'KONTIKI_JOB_PROBLEM']);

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
  if (warning.name !== 'KontikiWarning' || ALREADY_LOGGED.has(codeOf(warning))) return;
  for (const logger of new Set(loggers)) log(logger, 'warn', { err: warning }, warning.message);
}

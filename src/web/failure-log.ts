import { log, type PlainLogger, ThrottledLog } from '../common/plain-logger.ts';
import { nodeClock } from '../platform/system/node-clock.ts';
import { defaultLogger } from '../service/monitoring/default-logger.ts';

type Level = keyof PlainLogger;

/** Creates the default logger only when it writes, so that `log` catches the error of an invalid KONTIKI_LOG_LEVEL. */
const standardError: PlainLogger = {
  info: (fields, message) => defaultLogger().info(fields, message),
  warn: (fields, message) => defaultLogger().warn(fields, message),
  error: (fields, message) => defaultLogger().error(fields, message),
};
const throttledLogs = new WeakMap<PlainLogger, ThrottledLog>();

/** Writes a line to the application's logger, or else to stderr. It never throws. */
export function logFailure(
  logger: PlainLogger | undefined,
  level: Level,
  fields: object,
  message: string,
): void {
  log(logger ?? standardError, level, fields, message);
}

/** Like `logFailure`, but writes equal lines once a minute, because one cause can end thousands of streams. */
export function logRepeatedFailure(given: PlainLogger | undefined, level: Level, message: string): void {
  const logger = given ?? standardError;
  const throttled = throttledLogs.get(logger) ?? new ThrottledLog(logger, nodeClock());
  throttledLogs.set(logger, throttled);
  throttled.write(message, level, () => [{}, message]);
}

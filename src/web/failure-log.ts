import { type PlainLogger, ThrottledLog } from '../common/plain-logger.ts';
import { printableBlock } from '../platform/printable.ts';
import { nodeClock } from '../platform/system/node-clock.ts';
import { defaultLogger } from '../service/monitoring/default-logger.ts';

type Level = keyof PlainLogger;

/** Creates the default logger only when it writes, because an invalid KONTIKI_LOG_LEVEL makes that throw. */
const standardError: PlainLogger = {
  info: (fields, message) => defaultLogger().info(fields, message),
  warn: (fields, message) => defaultLogger().warn(fields, message),
  error: (fields, message) => defaultLogger().error(fields, message),
};
const throttledLogs = new WeakMap<PlainLogger, ThrottledLog>();

/**
 * Writes a line to the application's logger, or else to stderr. An invalid logger may itself be the failure, and the process may
 * exit before it would print a warning, so the line then goes straight to stderr.
 */
export function logFailure(
  logger: PlainLogger | undefined,
  level: Level,
  fields: object,
  message: string,
): void {
  try {
    (logger ?? standardError)[level](fields, message);
  } catch {
    process.stderr.write(`kontiki ${level}: ${printableBlock(message)}\n`);
  }
}

/** Writes equal lines only once a minute, because one cause can end thousands of streams. */
export function logRepeatedFailure(given: PlainLogger | undefined, level: Level, message: string): void {
  const logger = given ?? standardError;
  const throttled = throttledLogs.getOrInsertComputed(logger, () => new ThrottledLog(logger, nodeClock()));
  throttled.write(message, level, () => [{}, message]);
}

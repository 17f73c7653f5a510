/** The methods of a logger that Kontiki calls outside a replica. A pino logger has them. An error is in `fields.err`. */
export interface PlainLogger {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

/** Writes a line. A logger that throws, as pino does on a frozen error, must not stop the work that it reports on. */
export function log(logger: PlainLogger, level: keyof PlainLogger, fields: object, message: string): void {
  try {
    logger[level](fields, message);
  } catch {
    process.emitWarning(`the logger threw when it was given this line: ${message}`, {
      type: 'KontikiWarning',
    });
  }
}

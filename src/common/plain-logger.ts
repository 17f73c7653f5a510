import type { Clock } from '../platform/clock.ts';
import { isPromiseLike } from '../platform/promise-like.ts';
import { messageOf } from '../platform/thrown-value.ts';
import { emitWarning } from '../platform/warning.ts';
import { andThen, type Check } from '../raft/option-validation.ts';
import { withMethods } from './option-checks.ts';

/** The methods of a logger that Kontiki calls outside a replica. A pino logger has them. An error is in `fields.err`. */
export interface PlainLogger {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

export const LOGGER_FAILED = 'KONTIKI_LOGGER_FAILED';

const WINSTON_ADAPTER =
  'const adapt = (w) => ({ child: (fields) => adapt(w.child(fields)), ' +
  "...Object.fromEntries(['info', 'warn', 'error'].map((level) => [level, (fields, message) => w[level](message, fields)])) })";

/** Returns the check of a `logger` option. A winston logger has the methods, but takes the message first, and so would lose it. */
export function aLogger(...methods: string[]): Check {
  return andThen(withMethods(...methods), (name, logger) =>
    Array.isArray(Object(logger).transports)
      ? [
          `${name}: expected pino's order of arguments, (fields, message), but found a winston logger. Pass adapt(logger), with ${WINSTON_ADAPTER}`,
        ]
      : [],
  );
}

/** Writes a line. A logger that fails must not stop the work that it reports on. */
export function log(logger: PlainLogger, level: keyof PlainLogger, fields: object, message: string): void {
  const onFailed = (): void =>
    emitWarning(`the logger threw when it was given this line: ${message}`, LOGGER_FAILED);
  const write = (given: object): void => {
    const result: unknown = logger[level](given, message);
    if (isPromiseLike(result)) result.then(undefined, onFailed);
  };
  try {
    write(fields);
  } catch {
    try {
      // Pino throws on some values, such as a frozen error.
      write('err' in fields ? { ...fields, err: messageOf(fields.err) } : fields);
    } catch {
      onFailed();
    }
  }
}

/** A logger whose methods never throw. `fatal` is for the error that stops a replica. */
export interface GuardedLogger extends PlainLogger {
  fatal(fields: object, message: string): void;
}

export function guardedLogger(logger: PlainLogger & Partial<GuardedLogger>): GuardedLogger {
  const method = (level: keyof GuardedLogger) => (fields: object, message: string) =>
    log(logger, (logger[level] === undefined ? 'error' : level) as keyof PlainLogger, fields, message);
  return { info: method('info'), warn: method('warn'), error: method('error'), fatal: method('fatal') };
}

/** Returns a logger whose lines are process warnings, for problems that must show although the user has set no logger. */
export function warningLogger(code?: string): PlainLogger {
  const warn = (_fields: object, message: string): void => emitWarning(message, code);
  return { info: warn, warn, error: warn };
}

const REPEAT_INTERVAL_MS = 60_000;
const KINDS_MAX = 100;

/** Logs each kind of problem at most once a minute. The next line of a kind says how many were left out. */
export class ThrottledLog {
  readonly #logger: PlainLogger | undefined;
  readonly #clock: Clock;
  readonly #kinds = new Map<string, { readonly loggedAt: number; omitted: number }>();

  constructor(logger: PlainLogger | undefined, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /** @param lineOf - Is not called for a line that is left out, because creating its error is expensive. */
  write(
    kind: string,
    level: keyof PlainLogger,
    lineOf: () => readonly [fields: object, message: string],
  ): void {
    if (this.#logger === undefined) return;
    const [now, previous] = [this.#clock.now(), this.#kinds.get(kind)];
    if (previous !== undefined && now - previous.loggedAt < REPEAT_INTERVAL_MS) {
      previous.omitted += 1;
      return;
    }
    if (this.#kinds.size === KINDS_MAX) this.reset();
    this.#kinds.set(kind, { loggedAt: now, omitted: 0 });
    const [fields, message] = lineOf();
    log(
      this.#logger,
      level,
      fields,
      previous?.omitted ? `${message} (similar lines omitted: ${previous.omitted})` : message,
    );
  }

  /** Lets the next line of every kind through. */
  reset(): void {
    this.#kinds.clear();
  }
}

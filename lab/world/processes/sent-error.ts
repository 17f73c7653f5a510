import * as errors from '../../../src/node/errors.ts';

/** An error as plain data, for sending to another process. */
export interface SentError {
  readonly name: string;
  readonly message: string;
  readonly stack: string | undefined;
  /** The error's other properties, such as `code`, `reason` and `leader`. */
  readonly told: Readonly<Record<string, unknown>>;
}

export function sentError(error: unknown): SentError {
  if (!(error instanceof Error)) {
    return { name: 'Error', message: String(error), stack: undefined, told: {} };
  }
  const { name, message, stack } = error;
  const told = Object.entries(error).filter(([, value]) =>
    ['string', 'number', 'boolean'].includes(typeof value),
  );
  const leader: unknown = Reflect.get(error, 'leader');
  return {
    name,
    message,
    stack,
    told: { ...Object.fromEntries(told), ...(leader === undefined ? {} : { leader }) },
  };
}

/** Rebuilds an error. If it is one of Kontiki's error classes, the result is an instance of that class. */
export function arrivedError({ name, message, stack, told }: SentError): Error {
  const arrived = Object.assign(new Error(message), { name, stack, ...told });
  const kind: unknown = Reflect.get(errors, name);
  return typeof kind === 'function'
    ? (Object.setPrototypeOf(arrived, kind.prototype as object) as Error)
    : arrived;
}

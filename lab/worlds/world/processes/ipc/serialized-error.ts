import * as errors from '../../../../../src/common/errors.ts';

/** An error as plain data, for sending to another process. */
export interface SerializedError {
  readonly name: string;
  readonly message: string;
  readonly stack: string | undefined;
  /** The error's other properties, such as `code`, `reason` and `leader`. */
  readonly fields: Readonly<Record<string, unknown>>;
}

export function serializeError(error: unknown): SerializedError {
  if (!(error instanceof Error)) {
    return { name: 'Error', message: String(error), stack: undefined, fields: {} };
  }
  const { name, message, stack } = error;
  const fields = Object.entries(error).filter(([, value]) =>
    ['string', 'number', 'boolean'].includes(typeof value),
  );
  const leader: unknown = Reflect.get(error, 'leader');
  return {
    name,
    message,
    stack,
    fields: { ...Object.fromEntries(fields), ...(leader === undefined ? {} : { leader }) },
  };
}

/** Rebuilds an error. If it is one of Kontiki's error classes, the result is an instance of that class. */
export function deserializeError({ name, message, stack, fields }: SerializedError): Error {
  const restored = Object.assign(new Error(message), { name, stack, ...fields });
  const kind: unknown = Reflect.get(errors, name);
  return typeof kind === 'function'
    ? (Object.setPrototypeOf(restored, kind.prototype as object) as Error)
    : restored;
}

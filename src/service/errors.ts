import * as commonErrors from '../common/errors.ts';
import { ErrorWithReason } from '../common/errors.ts';
import * as cursorErrors from '../common/subscriptions/cursor-errors.ts';
import { keepNames } from '../platform/copies.ts';
import { InvariantViolation } from '../raft/invariant-violation.ts';
import * as storageErrors from '../storage/errors.ts';
import * as transportErrors from '../transport/errors.ts';

/**
 * The member of a service cannot run. `worker-unavailable`: its thread did not start. `worker-crashed`: its thread
 * has ended. `replica-stopped`: one of its replicas stopped on the error in `cause`.
 */
export class MemberFailed extends ErrorWithReason<
  'worker-unavailable' | 'worker-crashed' | 'replica-stopped'
> {
  readonly code = 'KONTIKI_MEMBER_FAILED';
  readonly outcomeKnown = false;
}
keepNames({ MemberFailed });

const errorClasses = {
  ...commonErrors,
  ...cursorErrors,
  ...storageErrors,
  ...transportErrors,
  InvariantViolation,
};
const ERROR = '\0error';
const CAUSES_MAX = 8;

/**
 * Prepares the errors among an object's fields for another thread. Cloning would drop their classes and their own
 * fields, such as `code` and `reason`.
 */
export function packErrors(fields: object, depth = 0): object {
  const pack = (value: unknown): unknown => {
    if (!(value instanceof Error)) return value;
    if (depth === CAUSES_MAX) return value.message;
    const { name, message, stack, cause } = value;
    // A state machine can throw an error with any fields, and one that cannot be cloned must not hide it.
    const own = Object.entries({ ...value, cause }).filter(([, one]) => one !== undefined && canCross(one));
    return packErrors({ ...Object.fromEntries(own), [ERROR]: { name, message, stack } }, depth + 1);
  };
  return mapValues(fields, pack);
}

export function unpackErrors<Fields extends object>(fields: Fields): Fields {
  return mapValues(fields, (value) => {
    if (typeof value !== 'object' || value === null || !(ERROR in value)) return value;
    const { [ERROR]: error, ...own } = value as { [ERROR]: Error };
    const known: unknown = Reflect.get(errorClasses, error.name);
    const errorClass = typeof known === 'function' && known.prototype instanceof Error ? known : Error;
    // The constructors build their messages from arguments that are not sent, so they are bypassed.
    const { name, stack } = error;
    return Object.assign(Reflect.construct(Error, [error.message], errorClass), unpackErrors(own), {
      name,
      stack,
    });
  }) as Fields;
}

const mapValues = (fields: object, change: (value: unknown) => unknown): object =>
  Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, change(value)]));

function canCross(value: unknown): boolean {
  try {
    if (!(value instanceof Error)) structuredClone(value);
    return true;
  } catch {
    return false;
  }
}

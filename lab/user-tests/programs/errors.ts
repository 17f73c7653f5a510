import { isTransient } from '../../../src/coordination/connection.ts';
import { isNetworkCode } from './outside/network-errors.ts';

const FAULT_CODES = /^(SQLITE_(BUSY|INTERRUPT)|(TRANSACTION|CLIENT|KONTIKI)_CLOSED)/;
const CAUSES_MAX = 8;

const abortReasons = new WeakSet<object>();

/** Whether a correct application must expect this error during a fault. An ORM passes such an error on as `cause`. */
export function isCausedByFault(error: unknown, depth = 0): boolean {
  const { name, code, reason, details, cause } = Object(error);
  if (
    isTransient(error) ||
    isNetworkCode(code) ||
    FAULT_CODES.test(code) ||
    name === 'TimeoutError' ||
    name === 'AbortError'
  )
    return true;
  if (reason === 'condition-failed' || reason === 'lease-not-found') return true;
  // A definition refuses the commands of a lease or an attempt that is over.
  if (name === 'CommandRefused' && /^(lease|task)-lost$/.test(details?.reason)) return true;
  // During a deploy, the leader may still lack a new command.
  if (name === 'CommandFailed' && reason === 'unknown-command') return true;
  return cause !== undefined && depth < CAUSES_MAX && isCausedByFault(cause, depth + 1);
}

/** Call it with the error of a call that takes a signal. An SDK may abort with any reason, such as a TypeError for its timeout. */
export function noteOwnAbort(error: unknown, signal: AbortSignal | null | undefined): void {
  if (signal?.aborted && signal.reason === error) abortReasons.add(Object(error));
}

/** Whether the error is a failed assertion or a programming error, which a retry or a `catch` must not hide. */
export function isBug(error: unknown): boolean {
  const { name, message, cause } = Object(error);
  if (abortReasons.has(error as object)) return false;
  // `fetch` reports every failure of the network as a TypeError.
  if (name === 'TypeError' && (message === 'fetch failed' || isCausedByFault(cause))) return isBug(cause);
  return name === 'TypeError' || name === 'ReferenceError' || isFailedAssertion(error);
}

/** A `catch` often passes an error on as `cause`. Only an assertion counts there, because an SDK wraps its own TypeErrors too. */
function isFailedAssertion(error: unknown, depth = 0): boolean {
  const { name, cause, matcherResult } = Object(error);
  if (abortReasons.has(error as object)) return false;
  if (name === 'AssertionError' || matcherResult !== undefined) return true;
  return cause !== undefined && depth < CAUSES_MAX && isFailedAssertion(cause, depth + 1);
}

// A test runner's fake timers replace the module's properties, and leave its namespace alone.
import * as timers from 'node:timers';
import { isPromiseLike } from '../../../../src/platform/promise-like.ts';
import { fail, failWaiting } from '../fault.ts';

export const PENDING: unique symbol = Symbol('pending');

/** The real time after which a call to a persistent state machine counts as stuck. */
const IO_WITHIN_MS = 10_000;
/**
 * The real time after which a query of a persistent state machine is taken to wait for a command, if it may. A slow
 * query that is mistaken for one is merely not checked.
 */
export const QUERY_PATIENCE_MS = 20;

/**
 * Awaits a promise from the user's code, and reports a bug if it does not settle promptly.
 *
 * @param doesIo - Whether the state machine is persistent, and so may wait for its files.
 */
export async function settled<T>(value: T | PromiseLike<T>, call: string, doesIo: boolean): Promise<T> {
  if (!isPromiseLike(value)) return value;
  const outcome = await (doesIo ? settledWithin(value, IO_WITHIN_MS) : settledWithoutIo(value));
  if (outcome !== PENDING) return outcome;
  if (!doesIo) failWaiting(call);
  const hint = call.startsWith('query(')
    ? '. If it waits for a later command, declare the hook `querySignal`'
    : '';
  return fail('persistence', `${call} did not settle within ${IO_WITHIN_MS / 1000} s${hint}`);
}

/**
 * Node finishes all promise callbacks before the next `setImmediate`, so a promise that takes longer is waiting
 * for real I/O, a timer or another call.
 */
export function settledWithoutIo<T>(value: T | PromiseLike<T>): Promise<T | typeof PENDING> {
  if (!isPromiseLike(value)) return Promise.resolve(value);
  const later = new Promise<typeof PENDING>((resolve) => {
    timers.setImmediate(() => timers.setImmediate(() => resolve(PENDING)));
  });
  return Promise.race([value, later]);
}

export function settledWithin<T>(value: T | PromiseLike<T>, ms: number): Promise<T | typeof PENDING> {
  return new Promise((resolve, reject) => {
    // After a stall of the process, completed I/O is delivered only after the timers.
    const timer = timers.setTimeout(() => timers.setImmediate(() => resolve(PENDING)), ms);
    void Promise.resolve(value)
      .then(resolve, reject)
      .finally(() => timers.clearTimeout(timer));
  });
}

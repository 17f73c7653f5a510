import { setImmediate } from 'node:timers';
import { isPromiseLike } from '../../../src/platform/promise-like.ts';
import { fail } from '../fault.ts';

const PENDING = Symbol('pending');

/**
 * Awaits a promise from the user's code, and reports a bug if it does not settle promptly. Node finishes all
 * promise callbacks before the next `setImmediate`, so a promise that takes longer is waiting for real I/O or
 * timers, which makes runs unrepeatable.
 */
export async function settled<T>(value: T | PromiseLike<T>, call: string): Promise<T> {
  if (!isPromiseLike(value)) return value;
  const later = new Promise<typeof PENDING>((resolve) => {
    setImmediate(() => setImmediate(() => resolve(PENDING)));
  });
  const outcome = await Promise.race([value, later]);
  if (outcome === PENDING) {
    fail(
      'waits',
      `${call} waits for something outside the simulation: a timer, a disk, the network or another thread`,
    );
  }
  return outcome;
}

import { setImmediate } from 'node:timers';
import { isPromiseLike } from '../../src/doors/promise-like.ts';
import { fail } from './fault.ts';

const PENDING = Symbol('pending');

/**
 * What a promise of the user's code came to. Node runs all that follows from code alone before its next immediate; whatever takes
 * longer waits for the real world, where no run can be repeated.
 */
export async function settled<T>(value: T | PromiseLike<T>, call: string): Promise<T> {
  if (!isPromiseLike(value)) return value;
  const later = new Promise<typeof PENDING>((resolve) => {
    setImmediate(() => setImmediate(() => resolve(PENDING)));
  });
  const outcome = await Promise.race([value, later]);
  if (outcome === PENDING) {
    fail('waits', `${call} waits for the real world: a timer, a disk, the network or another thread`);
  }
  return outcome;
}

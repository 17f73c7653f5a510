import { type DefinedCall, type Envelope, originOf, withOrigin } from '../../base/envelope.ts';
import type { Origin } from '../../base/origin.ts';
import type { CallTarget, FencedCalls } from '../call-target.ts';

/** The target through which a lease or a task sends its calls. */
export interface Fence {
  readonly kind: 'lease' | 'task';
  readonly target: CallTarget;
  /** Only a lease has this. */
  readonly signal?: AbortSignal;
}

/** This symbol is registered, because a program can hold two copies of the library. */
const FENCE = Symbol.for('kontiki.fence');

export function markFenced<Holder extends FencedCalls>(holder: Holder, fence: Fence): Holder {
  return Object.defineProperty(holder, FENCE, { value: fence });
}

/** Returns undefined for a target that is neither a lease nor a task. A call has room for one of each, so two of a kind cannot nest. */
export function fenceOf(target: CallTarget): Fence | undefined {
  return Reflect.get(target, FENCE);
}

/**
 * Returns the methods of a lease or a task as a target. Its commands carry the fence, which the leader checks in the entry that runs
 * them. Only that check makes them safe. The one here saves an entry, and covers the queries too.
 *
 * @param refusal - Returns null while the lease or the attempt lasts.
 * @param observe - Gets the answer to each command and query that is sent, and passes it on.
 */
export function fencedCalls(
  target: CallTarget,
  fence: Pick<Origin, 'lease' | 'task'>,
  refusal: () => Error | null,
  observe = (answer: Promise<unknown>): Promise<unknown> => answer,
): FencedCalls {
  const unlessOver = (call: () => Promise<unknown>): Promise<unknown> => {
    const error = refusal();
    return error === null ? observe(call()) : Promise.reject(error);
  };
  const withFence = (call: Envelope): DefinedCall =>
    withOrigin(call, { ...originOf(call), ...fence }) as unknown as DefinedCall;
  return {
    propose: (call, options) =>
      unlessOver(() => target.propose(withFence(call as unknown as Envelope), options)),
    read: (call, options) => unlessOver(() => target.read(call, options)),
    subscribe: (stream, options) => target.subscribe(stream, options),
  };
}

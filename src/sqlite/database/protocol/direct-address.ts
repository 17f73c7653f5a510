// The address of a child process holds the secret of its local socket. Any client can send a query, so no
// query returns it. A member of a service reads it from the state machine itself, and gives it only to its
// own application's thread.
import { hooks } from '../../../node/base/state-machine.ts';

export type DirectTarget = 'query-process' | 'writer-process';

/**
 * Makes the process accept a new connection in place of any earlier one. Resolves with null if it cannot, and
 * never rejects.
 */
export type AddressOf = (target: DirectTarget) => Promise<string | null>;

/** The key of an `AddressOf` among the hooks of a `sqlDatabase`. */
export const addressHook: unique symbol = Symbol.for('kontiki.direct-address');

export function addressesOf(database: { readonly [hooks]?: object | undefined } | null): AddressOf {
  return Reflect.get(database?.[hooks] ?? {}, addressHook) ?? (async () => null);
}

import type { EncodedEvent } from '../../common/subscriptions/credit.ts';
import type { KeyRange } from '../../common/subscriptions/subscription.ts';
import { type GrantKind, lacksGrant, type NamedCaller, patternsOf } from '../../platform/grants.ts';

export type KeyedEvent = EncodedEvent & { readonly keys: readonly string[] };

/**
 * Decides which requests one named caller may make of a state machine. A method gets a decoded value of any shape, and returns the value to run in
 * its place. Any error refuses the request. The value to run may not depend on the replica's state, because a session recognizes a
 * retry through another member by its content.
 */
export interface CallerRules {
  command(command: unknown): unknown;
  query(query: unknown): unknown;
  subscription(stream: string, keys: KeyRange | null): void;
  /** Returns the part of an event that the caller may see, which is no larger than the event. */
  event?(stream: string, event: KeyedEvent): EncodedEvent;
}

/** A refusal for lack of a grant. The message is worded to follow the caller's name. */
export class NotAllowed extends Error {}

export function requireGrant(isGranted: boolean, kind: GrantKind, name: unknown): void {
  if (!isGranted) throw new NotAllowed(lacksGrant(kind, name));
}

/** The calls of a hand-written state machine have no names, so a caller may make all or none. */
export function unnamedRules(caller: NamedCaller): CallerRules {
  const isGranted = patternsOf(caller, 'call').includes('*');
  const pass = (call: unknown): unknown => {
    requireGrant(isGranted, 'call', '*');
    return call;
  };
  return { command: pass, query: pass, subscription: pass };
}

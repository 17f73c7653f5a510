import { type CallerRules, NotAllowed, requireGrant } from '../../../node/base/caller-rules.ts';
import { matcherOf, type NamedCaller, patternsOf } from '../../../platform/grants.ts';
import { isEnvelope, originOf, withOrigin } from '../../base/envelope.ts';
import { LEASE_CALL } from '../../protocol/leases.ts';
import { addressIn } from '../../protocol/queues.ts';
import type { DefinedHooks } from './internals.ts';

/** Checks the name and the user of each call, and adds the caller's name. */
export function definitionRules(defined: DefinedHooks, caller: NamedCaller): CallerRules {
  const { queries, events } = defined.plan;
  const patterns = patternsOf(caller, 'call');
  const mayCall = matcherOf(patterns);
  // A lease is of use only to a caller that may write. During a deploy, this member may not know its commands and queues yet.
  const mayHoldLease = patterns.some((name) => !queries.has(name) && !Object.hasOwn(events, name));
  const requireCall = (name: string): void => {
    const address = addressIn(name);
    if (name === LEASE_CALL) requireGrant(mayHoldLease, 'call', '*');
    else if (address === null) requireGrant(mayCall(name), 'call', name);
    else if (address.group === undefined) requireGrant(mayCall(address.queue), 'call', address.queue);
    else requireGrant(mayCall(address.queue) || mayCall(name), 'call', name);
  };
  const mayActFor = matcherOf(patternsOf(caller, 'user'));
  const signed = (call: unknown): unknown => {
    if (!isEnvelope(call)) throw new NotAllowed('may make only the calls of a definition in this group');
    const origin = originOf(call);
    if (origin.caller !== undefined) throw new NotAllowed('may not name a caller');
    requireCall(call[1]);
    requireGrant(origin.user === undefined || mayActFor(origin.user), 'user', '*');
    return withOrigin(call, origin, caller.name);
  };
  return {
    command(given) {
      const call = signed(given);
      if (!defined.replaysCommands()) return call;
      throw new NotAllowed(
        "can call a command only once the definition has `replicate: 'writes'`, and `kontiki upgrade` has activated that",
      );
    },
    query: signed,
    subscription: (stream) => requireGrant(mayCall(stream), 'call', stream),
  };
}

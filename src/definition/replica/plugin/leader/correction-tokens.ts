// An operator's correction waits in the leader's proposal queue as a *token*: a payload that stands for it by its identity, and
// not by its bytes. Nothing that a client or another member sends can thus be taken for a correction.
import type { OperatorCall } from '../../../../node/base/operator.ts';

/** A copy of a token is a malformed call, because this is the encoding of null. */
const NIL = 0xc0;

const corrections = new WeakMap<Uint8Array, OperatorCall>();

export function tokenFor(correction: OperatorCall): Uint8Array {
  const token = Uint8Array.of(NIL);
  corrections.set(token, correction);
  return token;
}

export function correctionFor(payload: Uint8Array): OperatorCall | undefined {
  return payload.length === 1 ? corrections.get(payload) : undefined;
}

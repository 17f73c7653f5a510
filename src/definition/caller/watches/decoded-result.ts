import { AnswerScale } from '../../../common/codec/answer-scale.ts';
import { untrustedMsgpackCodec } from '../../../common/codec/command-codec.ts';
import { ValueWeight } from '../../../common/watches/held-values.ts';
import type { WatchedResult } from '../../../common/watches/protocol.ts';
import type { WatchDelivery } from '../../../common/watches/viewer.ts';
import { type Outcome, settle } from '../../base/envelope.ts';
import { share } from './shared-value.ts';

const outcomes = untrustedMsgpackCodec<Outcome>();
/** Equal watches get the same result object, so only the first of them decodes it. */
const values = new WeakMap<WatchedResult, () => unknown>();
/** A refused result keeps only its weight, so that equal watches are refused without decoding it again. */
const weights = new WeakMap<WatchedResult, ValueWeight>();

/**
 * Returns the value of a result for one watch, and counts it against the heap.
 *
 * @throws CommandRefused if the query has refused, or Overloaded if the watches of this thread have no room for the value.
 */
export function takeValue({ event, hold }: WatchDelivery): unknown {
  let value = values.get(event);
  const weight = weights.getOrInsertComputed(event, () => {
    const data = dataIn(event);
    const shared = share(data);
    value = shared.take;
    return new ValueWeight(new AnswerScale(Infinity, Infinity).add(data).weight, shared.copyWeight);
  });
  hold?.(weight);
  value ??= share(dataIn(event)).take;
  values.set(event, value);
  return value();
}

function dataIn({ outcome }: WatchedResult): unknown {
  return settle(outcomes.decode(outcome));
}

import { failed, type RequestOutcome } from '../../common/client-protocol/client-answer.ts';
import { InvalidOptions, Overloaded, ReadFailed, TooStale } from '../../common/errors.ts';
import { isRefusalOfWeight } from '../../common/requests/weight-limit.ts';
import { isInstance, messageOf } from '../../platform/thrown-value.ts';

const refusalsOfGates = new WeakSet<object>();

/** A caller's gate can refuse a query as it is decoded, just before it runs. Such a refusal reaches the client unchanged. */
export function markRefusalOfGate(refusal: Error): void {
  refusalsOfGates.add(refusal);
}

/**
 * Converts what `query` or a codec threw. That can be the error of another node or client, which the client
 * must not take for this replica's: it would retry after `Closed`, or report `cluster-changed`.
 */
export const queryFailure = (error: unknown): RequestOutcome =>
  failed(
    isInstance(error, Overloaded) ||
      isInstance(error, TooStale) ||
      isInstance(error, InvalidOptions) ||
      isRefusalOfWeight(error) ||
      refusalsOfGates.has(error as object)
      ? error
      : new ReadFailed(`the query failed: ${messageOf(error)}`, { reason: 'query-failed' }),
  );

import { failed, type RequestOutcome } from '../../common/client-protocol/client-answer.ts';
import { InvalidOptions, Overloaded, ReadFailed, TooStale } from '../../common/errors.ts';
import { isRefusalOfWeight } from '../../common/requests/weight-limit.ts';
import { isInstance, messageOf } from '../../platform/thrown-value.ts';

/**
 * Converts what `query` or a codec threw. That can be the error of another node or client, which the client
 * must not take for this replica's: it would retry after `Closed`, or report `cluster-changed`.
 */
export const queryFailure = (error: unknown): RequestOutcome =>
  failed(
    isInstance(error, Overloaded) ||
      isInstance(error, TooStale) ||
      isInstance(error, InvalidOptions) ||
      isRefusalOfWeight(error)
      ? error
      : new ReadFailed(`the query failed: ${messageOf(error)}`, { reason: 'query-failed' }),
  );

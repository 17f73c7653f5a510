import { KontikiError, OutcomeUnknown } from '../errors.ts';

/** Returns what a call fails with after an attempt that may have been applied. The refusal of a later one says nothing about that. */
export function failureOfRetry<Thrown>(error: Thrown): Thrown | OutcomeUnknown {
  if (!(error instanceof KontikiError && error.outcomeKnown)) return error;
  const why = `an earlier attempt may have been applied; the last one was not: ${error.message}`;
  return new OutcomeUnknown(why, { reason: 'retry-failed', cause: error });
}

import type { SessionOutcome } from '../../node/sessions/session-table.ts';
import { SessionExpired, SessionRefused } from '../errors.ts';
import { decodeRefusal } from './kept-refusal.ts';

/**
 * Returns the error for an entry that the session table or the state machine refused, or null if neither did.
 * The error is given to the caller and counted in the metrics.
 *
 * @param isOnlyAttempt - Whether no other attempt can have applied the command.
 */
export function refusalError(outcome: SessionOutcome, isOnlyAttempt: boolean): Error | null {
  switch (outcome.kind) {
    case 'refused': {
      const { reason, why } = outcome;
      return reason === 'beyond-window' || reason === 'malformed' || reason === 'other-command'
        ? new SessionRefused(reason, why, isOnlyAttempt)
        : new SessionExpired(reason, why, isOnlyAttempt);
    }
    case 'executed':
      return outcome.answer.kind === 'refusal' ? outcome.answer.error : null;
    case 'repeated':
      return outcome.isRefusal ? decodeRefusal(outcome.result) : null;
    default:
      return null;
  }
}

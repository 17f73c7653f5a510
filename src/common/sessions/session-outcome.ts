import type { Index } from '../../raft/log/entry.ts';
import type { ApplyOutcome } from '../apply-outcome.ts';
import { SessionExpired, SessionRefused } from '../errors.ts';
import { decodeRefusal } from './kept-refusal.ts';
import type { SessionId } from './session-record.ts';

/** The outcome of applying a log entry that belongs to a client session. It is the same on every replica. */
export type SessionOutcome =
  | { readonly kind: 'opened'; readonly id: SessionId; readonly window: number }
  /**
   * The command was new, so this log entry executed it. `result` is the encoded result, which the session
   * stores to answer retries, or null if it could not be stored.
   */
  | {
      readonly kind: 'executed';
      readonly result: Uint8Array | null;
      /**
       * True if `result` is a lossy encoding, because the codec could not encode the state machine's result
       * exactly.
       */
      readonly isLoose?: boolean;
      /** The codec's error message, if it could not encode the result. */
      readonly whyNotEncoded?: string | undefined;
      /** True if the result contains a class instance, which `result` holds as plain data. */
      readonly lostClass?: boolean;
      readonly answer: ApplyOutcome;
    }
  /**
   * The command is a duplicate: the earlier entry at `index` already executed it, so nothing was applied now.
   * `result` is the result that was stored then.
   */
  | {
      readonly kind: 'repeated';
      readonly result: Uint8Array;
      readonly isRefusal: boolean;
      readonly isLoose?: boolean;
      readonly index: Index;
    }
  | { readonly kind: 'closed' }
  | { readonly kind: 'timed' }
  /**
   * The session entry was refused and nothing was applied. If the reason is `result-dropped`, `index` is the
   * earlier entry that executed the command.
   */
  | {
      readonly kind: 'refused';
      readonly reason: SessionRefusal;
      readonly why: string;
      readonly index?: Index;
    };

/**
 * The reason why a session entry was refused.
 *
 * - `session-gone`: the session was never opened, or was closed, expired or evicted. The table cannot
 *   distinguish these cases.
 * - `acknowledged`: the client has already declared that it no longer needs the result for this sequence
 *   number.
 * - `result-dropped`: the command was applied once, but its result could not be stored or was evicted by
 *   later results.
 * - `other-command`: a different command was applied under this sequence number. The responding replica
 *   detects this, not the table.
 * - `beyond-window`, `malformed`: a correct client never causes these.
 */
export type SessionRefusal =
  'session-gone' | 'acknowledged' | 'result-dropped' | 'other-command' | 'beyond-window' | 'malformed';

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

// The statements of an interactive transaction, on their way to the writer.
import type { Answer, Failure, SqlQuery, Ticket, TransactionWrite, Turn, WireStatement } from './protocol.ts';

/** A statement of a transaction that has made `position` writes. */
export interface Step {
  readonly ticket: Ticket;
  readonly turn: Turn;
  /** Null if the transaction is about to commit, and has a successor. */
  readonly statement: WireStatement | null;
  readonly position: number;
  /** The transaction's writes so far. They are sent only after the answer 'unknown'. */
  readonly writes: readonly TransactionWrite[] | null;
}

/**
 * The answer is 'unknown' if the writer lacks the earlier writes, and null if the transaction has lost the
 * lock.
 */
export type StepAnswer = Answer | 'unknown' | null;

/** The reply to a `[Step]` that was sent straight to the writer. Both ends run the same build. */
export type DirectStepReply =
  | readonly [kind: 'answered', answer: StepAnswer]
  /** The step has not run. */
  | readonly [kind: 'declined']
  /** The step has exceeded a limit, and its transaction cannot continue. */
  | readonly [kind: 'refused', failure: Failure];

/** For how long after a step that the replica has accepted others may bypass it. */
export const PERMIT_MS = 50;

/** Returns the shorter query `step` if that has the same meaning. */
export function stepQuery({ ticket, statement, position, writes, turn }: Step): SqlQuery {
  return turn[0] === 0 && statement !== null
    ? ['step', ticket, statement, position, writes]
    : ['step-turn', ticket, statement, position, writes, turn];
}

// The statements of an interactive transaction, on their way to the writer.
import {
  type Answer,
  type Failure,
  fromWire,
  type SqlQuery,
  type Ticket,
  type TransactionWrite,
  type Turn,
  type WireStatement,
  type WireValue,
} from './protocol.ts';
import { sizeOfValues } from './statements.ts';

/** A statement of a transaction that has made `position` writes. */
export interface Step {
  readonly ticket: Ticket;
  readonly turn: Turn;
  /** Null if the transaction is about to commit, and has a successor. */
  readonly statement: WireStatement | null;
  /**
   * The writes that follow `statement`, which is then a write too. The writer runs as many of them as it chooses, and
   * answers with one result for each statement that has run. If one fails, it stops, and answers with a `Failure` whose
   * `statementIndex` counts from `statement`.
   *
   * The statements share the limits on time, memory and disk space. If they exceed one, the answer is 'unknown', and the
   * client sends them again one by one. So a limit only ever refuses a statement that has had it to itself.
   */
  readonly following?: readonly WireStatement[] | undefined;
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

/** The largest size of a step that bypasses the replica, or that has several statements. */
export const STEP_BYTES_MAX = 32 * 1024;

/** Returns the shorter query `step` if that has the same meaning. */
export function stepQuery({ ticket, statement, position, writes, turn, following }: Step): SqlQuery {
  if (following !== undefined)
    return ['step-turn', ticket, statement, position, writes, turn, null, following];
  return turn[0] === 0 && statement !== null
    ? ['step', ticket, statement, position, writes]
    : ['step-turn', ticket, statement, position, writes, turn];
}

export function sizeOfStatement(statement: WireStatement): number {
  return statement[0].length + sizeOfValues(statement);
}

/**
 * Whether the codec would neither refuse nor change a statement. Any other statement must pass through the codec by
 * itself. Otherwise it could run differently in its commit, or its refusal could fail other statements too.
 */
export function isPlain(statement: WireStatement): boolean {
  const [sql, values] = statement;
  const names = Array.isArray(values) ? [] : Object.keys(values ?? {});
  return (
    sizeOfStatement(statement) <= STEP_BYTES_MAX &&
    names.every((name) => /^\w+$/.test(name) && name !== '__proto__') &&
    isWellFormed(sql) &&
    (Array.isArray(values) ? values : Object.values(values ?? {})).every(isWellFormed)
  );
}

function isWellFormed(value: WireValue): boolean {
  const text = fromWire(value);
  return typeof text !== 'string' || text.isWellFormed();
}

// The commands and queries of `sqlDatabase`. Commands are stored in the log, so their meaning must never change.

/** A value as it is sent. The default codec refuses text that begins with a byte order mark, so that is in an array. */
export type WireValue = null | number | bigint | string | Uint8Array | readonly [dotAndText: string];

/** One statement with its values, or with null a script of any number of statements. */
export type WireStatement = readonly [
  sql: string,
  values: readonly WireValue[] | Readonly<Record<string, WireValue>> | null,
];

/** The result of a statement. Every INTEGER is a bigint, and `rowid` is null if the statement only reads. */
export type WireResult = readonly [
  columns: readonly WireValue[],
  types: readonly string[],
  rows: readonly (readonly WireValue[])[],
  changes: number,
  rowid: bigint | null,
];

/** Identifies a place in the queue of the write lock. */
export type Ticket = string;

/** A write of an interactive transaction. One that failed is replayed too, because `OR FAIL` keeps some changes. */
export type TransactionWrite = readonly [statement: WireStatement, hasFailed: boolean];

/** Statements that are left out if the query `unless` returns a row. */
export type MigrationStep = readonly [statements: readonly WireStatement[], unless: WireStatement | null];

/** A command of `sqlDatabase`. Use a `SqlClient` instead of building one. */
export type SqlCommand =
  /** These two return their results, or null if a transaction holds the lock. They give up the ticket. */
  | readonly ['write', Ticket | null, readonly WireStatement[]]
  | readonly ['migrate', Ticket | null, readonly MigrationStep[]]
  /** Like `write`, but each statement is atomic by itself, and one that fails has a `Failure` as its result. */
  | readonly ['each', Ticket | null, readonly WireStatement[]]
  /** Returns an empty array, or null if the transaction has lost the lock. */
  | readonly ['commit', Ticket, readonly TransactionWrite[]]
  /** Returns the new ticket, and whether it has the lock already. */
  | readonly [kind: 'lock', isTransaction: boolean]
  | readonly ['renew' | 'unlock', Ticket];

/** A query of `sqlDatabase`. Use a `SqlClient` instead of building one. */
export type SqlQuery =
  /** Runs in a query process. With a ticket, it answers null if that has lost the lock. */
  | readonly ['read', Ticket | null, readonly WireStatement[]]
  /** The statements of separate callers. Answers with `EachAnswer`, but release 0.3.0 answers as it does any `read`. */
  | readonly ['read', null, readonly WireStatement[], 'each']
  /** Answers with the address of a query process for `DirectReads`, or with null. Only a member's own application sends it. */
  | readonly ['direct']
  /** Answers true once the ticket has the lock, and false if it has expired. */
  | readonly ['wait', Ticket]
  /** Runs a statement after `position` writes. Answers 'unknown' if the replica lacks them, and null as `read` does. */
  | readonly [
      kind: 'step',
      ticket: Ticket,
      statement: WireStatement,
      position: number,
      writes: readonly TransactionWrite[] | null,
    ];

/** An error of SQL. Queries return it, because a client would get only the message of an error that they throw. */
export interface Failure {
  readonly message: string;
  readonly code: string;
  readonly rawCode: number;
  readonly statementIndex?: number | undefined;
  /** Which statement of a script has failed. Commands report it from format 2 on. */
  readonly inScript?: readonly [position: number, offset: number];
}

export type Answer = readonly WireResult[] | Failure;

/** The answers to queries that were sent together. A single query is always answered, but of several the last may be left out. */
export interface EachAnswer {
  readonly answers: readonly Answer[];
  /** The positions of the answered queries that took so long that others should not wait behind them. */
  readonly slow: readonly number[];
}

/**
 * A client that has a timeout of its own appends it to a command that runs statements, and to the query `step`. Only the
 * time limit of a trial depends on it, and every release ignores it otherwise.
 */
export function withTimeout<Message extends SqlCommand | SqlQuery>(
  message: Message,
  timeoutMs: number | undefined,
): Message {
  const runsInWriter = message.length > 2 && message[0] !== 'read';
  return timeoutMs === undefined || !runsInWriter ? message : ([...message, timeoutMs] as unknown as Message);
}

/** A ticket that was not renewed for this long is removed by the next command of another caller. */
export const LEASE_MS = 2000;

/** The statements that `each` accepts. */
export const ROW_CHANGE = /^(insert|replace|update|delete)\b/i;

const BYTE_ORDER_MARK = '\uFEFF';

export function toWire(value: Exclude<WireValue, readonly [string]>): WireValue {
  return typeof value === 'string' && value.startsWith(BYTE_ORDER_MARK) ? [`.${value}`] : value;
}

export function fromWire(value: WireValue): Exclude<WireValue, readonly [string]> {
  return Array.isArray(value) && typeof value[0] === 'string' ? value[0].slice(1) : (value as string);
}

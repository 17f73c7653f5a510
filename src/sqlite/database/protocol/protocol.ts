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

/**
 * The place of a transaction among those that run under one ticket. They are numbered from 0, and the predecessor is the
 * latest earlier one that has writes to commit.
 */
export type Turn = readonly [number: number, predecessor: number | null];

/** Which caller a commit gives the lock to: the next in the queue, its successor, or the writes that are sent with it. */
export type NextHolder = 'queue' | 'successor' | 'writes';

/** The leader appends this in the place of a command that it refuses, or without a ticket in the place of a statement. */
export type Refusal = readonly ['refuse', Ticket | null, Failure];

/** A command of `sqlDatabase`. Use a `SqlClient` instead of building one. */
export type SqlCommand =
  /** These two return their results, or null if a transaction holds the lock. They give up the ticket. */
  | readonly ['write', Ticket | null, readonly WireStatement[]]
  | readonly ['migrate', Ticket | null, readonly MigrationStep[]]
  /** Like `write`, but each statement is atomic by itself, and one that fails has a `Failure` as its result. */
  | readonly ['each', Ticket | null, readonly WireStatement[]]
  /** Returns an empty array, or null if the transaction has lost the lock. */
  | readonly ['commit', Ticket, readonly TransactionWrite[]]
  /** Like `commit`, from format 3 on. It also returns null unless its predecessor was the last to commit under the ticket. */
  | readonly ['commit-turn', Ticket, readonly TransactionWrite[], Turn, NextHolder]
  /** From format 3 on. It fails with the `Failure`, and gives up the ticket. */
  | Refusal
  /** Returns the new ticket, whether it has the lock already, and from format 3 on the time of the command's stamp. */
  | readonly [kind: 'lock', isTransaction: boolean]
  | readonly ['renew' | 'unlock', Ticket];

/** A query of `sqlDatabase`. Use a `SqlClient` instead of building one. */
export type SqlQuery =
  /** Runs in a query process. With a ticket, it answers null if that has lost the lock. */
  | readonly ['read', Ticket | null, readonly WireStatement[]]
  /** The statements of separate callers. Answers with `EachAnswer`. */
  | readonly ['read', null, readonly WireStatement[], 'each']
  /** Answers once the writer is free: with null, or as `step` would if a step from this address has ended the writer. */
  | readonly [kind: 'direct-outcome', address: string, isWrite: boolean]
  /** Answers true once the ticket has the lock, and false if it has expired. */
  | readonly ['wait', Ticket]
  /** For a transaction in format 3. In place of true, it answers with the time at which the ticket got the lock. */
  | readonly ['wait', Ticket, 'time']
  /** Like `step`, after the writes of the predecessors. Without a statement, it makes the checks of a commit. */
  | readonly [
      /** With `step-direct`, the replica also lets the ticket's next steps go straight to the writer. */
      kind: 'step-turn' | 'step-direct',
      ticket: Ticket,
      statement: WireStatement | null,
      position: number,
      writes: readonly TransactionWrite[] | null,
      turn: Turn,
    ]
  /** Also runs writes that follow the statement: see `Step.following`. */
  | readonly [
      kind: 'step-turn',
      ticket: Ticket,
      statement: WireStatement | null,
      position: number,
      writes: readonly TransactionWrite[] | null,
      turn: Turn,
      timeoutMs: number | null,
      following: readonly WireStatement[],
    ]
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
  /** Set if the statement has not run, because the leader has put a `Refusal` in its place. */
  readonly isRefusal?: true;
}

export type Answer = readonly WireResult[] | Failure;

/** The answers to queries that were sent together. A single query is always answered, but of several the last may be left out. */
export interface EachAnswer {
  readonly answers: readonly Answer[];
  /** The positions of the answered queries that took so long that others should not wait behind them. */
  readonly slow: readonly number[];
}

/** The differences between the command formats of `sqlDatabase`. Each accepts the commands of the earlier ones. */
export interface CommandFormat {
  /** Whether a command that `decodeCommand` knows exists in this format. */
  has(command: SqlCommand): boolean;
  /** Whether the result of `lock` has a time, from which clients learn that they may send `commit-turn`. */
  readonly hasTurns: boolean;
  /** Whether a failure names its statement in a script, and counts statements across the steps of a migration. */
  readonly locatesFailures: boolean;
  /** Whether every leader has tried the commands. */
  readonly isTried: boolean;
  /** Returns a command that fails, and gives up the ticket. */
  refusal(failure: Failure, ticket: Ticket | null, isCommit: boolean): SqlCommand;
  /** Returns the replacement for one statement of `each`, or for a write whose failure its transaction has caught. */
  refusedStatement(failure: Failure): WireStatement;
}

/** The position of the timeout in the query `step-turn`, where every release expects it. */
const STEP_TIMEOUT_AT = 6;

/**
 * A client that has a timeout of its own appends it to a command that runs statements, and to the query `step`. Only the
 * time limit of a trial depends on it.
 */
export function withTimeout<Message extends SqlCommand | SqlQuery>(
  message: Message,
  timeoutMs: number | undefined,
): Message {
  const runsInWriter = message.length > 2 && message[0] !== 'read' && message[0] !== 'wait';
  if (timeoutMs === undefined || !runsInWriter) return message;
  const at = message[0] === 'step-turn' ? STEP_TIMEOUT_AT : message.length;
  return [...message.slice(0, at), timeoutMs, ...message.slice(at + 1)] as unknown as Message;
}

/** Returns `commit` if that has the same meaning, because every format has it. */
export function commitCommand(
  ticket: Ticket,
  writes: readonly TransactionWrite[],
  turn: Turn,
  next: NextHolder,
): SqlCommand {
  return turn[0] === 0 && next === 'queue'
    ? ['commit', ticket, writes]
    : ['commit-turn', ticket, writes, turn, next];
}

/** The ticket under which a commit gives the lock to `writes`. A write that overtakes the commit must not give up the commit's. */
export function ticketForWrites(ticket: Ticket): Ticket {
  return `${ticket}+`;
}

/** Returns the failure of a `Refusal` that replaces a statement, or null. */
export function refusalAt(statement: readonly unknown[]): Failure | null {
  const [kind, ticket, failure] = statement;
  return kind === 'refuse' && ticket === null && isFailure(failure) ? failure : null;
}

export function isFailure(value: unknown): value is Failure {
  const { message, code, rawCode } = Object(value);
  return typeof message === 'string' && typeof code === 'string' && typeof rawCode === 'number';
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

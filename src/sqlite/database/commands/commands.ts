// Decodes the tuples of the protocol, and decides from the write lock what a command does.
import type { ApplyMeta, Stamp } from '../../../node/base/state-machine.ts';
import { deriveStamp } from '../../../node/time/stamp-table.ts';
import {
  type Failure,
  isFailure,
  type MigrationStep,
  type NextHolder,
  ROW_CHANGE,
  refusalAt,
  type SqlCommand,
  type Ticket,
  type TransactionWrite,
  type Turn,
  type WireStatement,
} from '../protocol/protocol.ts';
import type { Step } from '../protocol/steps.ts';
import { LATEST_FORMAT } from './command-format.ts';
import type { WriteLock } from './write-lock.ts';

/** The SQL of a command. */
export type Statements =
  | { readonly kind: 'write'; readonly statements: readonly WireStatement[] }
  /** A trial runs the statements one by one, and `first` is the position of the first in their command. */
  | { readonly kind: 'each'; readonly statements: readonly WireStatement[]; readonly first: number }
  | { readonly kind: 'migrate'; readonly steps: readonly MigrationStep[] }
  | {
      readonly kind: 'commit';
      readonly writes: readonly TransactionWrite[];
      readonly turn: Turn;
      readonly next: NextHolder;
    };

export type Command = { readonly ticket: Ticket | null } & (
  | { readonly kind: 'run'; readonly sql: Statements; readonly timeoutMs: number | undefined }
  | { readonly kind: 'lock'; readonly isTransaction: boolean }
  | { readonly kind: 'refuse'; readonly failure: Failure }
  | { readonly kind: 'renew' | 'unlock' }
);

/** The SQL that the writer runs for a command. */
export interface Work {
  readonly sql: Statements;
  readonly meta: ApplyMeta;
  /** For a commit, the stamp of its transaction. */
  readonly granted?: Stamp;
}

export interface TransactionStep extends Step {
  readonly kind: 'step';
  readonly wantsPermit: boolean;
  readonly timeoutMs: number | undefined;
}

export type Query =
  | TransactionStep
  | { readonly kind: 'direct-outcome'; readonly address: string; readonly isWrite: boolean }
  | { readonly kind: 'wait'; readonly ticket: Ticket; readonly wantsTime: boolean }
  | { readonly kind: 'each'; readonly statements: readonly WireStatement[] }
  | { readonly kind: 'read'; readonly ticket: Ticket | null; readonly statements: readonly WireStatement[] };

const FIRST_TURN: Turn = [0, null];

/** Returns null for any other value. Any client can propose one, and an error in `apply` would stop every replica. */
export function decodeCommand(value: unknown, format = LATEST_FORMAT): Command | null {
  const command = Array.isArray(value) ? commandOf(value) : null;
  return command !== null && format.has(value as SqlCommand) ? command : null;
}

export function decodeQuery(value: unknown): Query | null {
  const [kind, ticket, sql, position] = Array.isArray(value) ? value : [];
  if (kind === 'direct-outcome') return { kind, address: ticket, isWrite: sql === true };
  if (kind === 'wait') return { kind, ticket, wantsTime: sql === 'time' };
  if (kind === 'read' && isListOf(sql, isStatement))
    return position === 'each' ? { kind: 'each', statements: sql } : { kind, ticket, statements: sql };
  return isStep(value) ? decodeStep(value as unknown[]) : null;
}

export function isStep(query: unknown): boolean {
  const [kind] = Array.isArray(query) ? query : [];
  return kind === 'step' || kind === 'step-turn' || kind === 'step-direct';
}

function decodeStep([
  kind,
  ticket,
  sql,
  position,
  writes,
  ...rest
]: readonly unknown[]): TransactionStep | null {
  const [turn, timeoutMs, offered] = kind === 'step' ? [FIRST_TURN, ...rest] : rest;
  if (!isTurn(turn) || !(sql === null || isStatement(sql)) || !isListOf(writes ?? [], isWrite)) return null;
  const following = isListOf(offered, isStatement) ? offered : undefined;
  const step = { ticket, turn, statement: sql, position, writes, following } as Step;
  return { ...step, kind: 'step', wantsPermit: kind === 'step-direct', timeoutMs: durationOf(timeoutMs) };
}

/** Moves the lock past a command. Returns the command's work, or its result if it runs no SQL. */
export function decide(
  command: Command,
  meta: ApplyMeta,
  lock: WriteLock,
  format = LATEST_FORMAT,
): Work | { readonly result: unknown } {
  const stamp = meta.stamp as Stamp;
  lock.renew(command.ticket, stamp);
  const decision = decisionOf(command, meta, lock, format.hasTurns);
  if ('sql' in decision && decision.sql.kind === 'commit')
    lock.onCommit(decision.sql.turn, decision.sql.next);
  else if (command.kind !== 'renew') lock.leave(command.ticket);
  // A transaction that gets the lock here must not repeat the random values of this command's statements.
  if (!lock.isEmpty)
    lock.grant(command.kind === 'run' && command.sql.kind === 'each' ? stampAt(stamp, -1) : stamp);
  return decision;
}

/** Gives each write of a transaction or group its own seed. */
export function stampAt(stamp: Stamp, position: number): Stamp {
  return deriveStamp(stamp, String(position));
}

/** Gives each transaction under a ticket its own seed. They all began before the time of the grant. */
export function stampOfTurn(granted: Stamp, [number]: Turn): Stamp {
  return number === 0 ? granted : deriveStamp(granted, `turn ${number}`);
}

export function keepsLock(sql: Statements): boolean {
  return sql.kind === 'commit' && sql.next === 'successor';
}

export function statementsIn(sql: Statements): readonly WireStatement[] {
  if (sql.kind === 'commit') return sql.writes.map(([statement]) => statement);
  if (sql.kind !== 'migrate') return sql.statements;
  return sql.steps.flatMap(([statements, unless]) =>
    unless === null ? statements : [unless, ...statements],
  );
}

function decisionOf(
  command: Command,
  meta: ApplyMeta,
  lock: WriteLock,
  hasTurns: boolean,
): ReturnType<typeof decide> {
  const stamp = meta.stamp as Stamp;
  if (command.kind === 'lock') {
    // The seed tells this ticket from one at the same index in a cluster that was restored from a backup.
    const ticket = `${meta.index}.${stamp.seed.slice(0, 12)}`;
    lock.join(ticket, command.isTransaction, stamp);
    return { result: [ticket, lock.isGranted(ticket), ...(hasTurns ? [stamp.time] : [])] };
  }
  if (command.kind !== 'run') return { result: null };
  const { sql } = command;
  if (sql.kind !== 'commit') return lock.isHeldByTransaction ? { result: null } : { sql, meta };
  const granted = lock.stampOf(command.ticket);
  if (granted === undefined || lock.lastCommit !== sql.turn[1]) return { result: null };
  return { sql, meta, granted: stampOfTurn(granted, sql.turn) };
}

function commandOf([kind, second, list, ...rest]: readonly unknown[]): Command | null {
  const ticket = second as Ticket | null;
  if (kind === 'lock')
    return typeof second === 'boolean' ? { kind, ticket: null, isTransaction: second } : null;
  if (kind === 'renew' || kind === 'unlock') return { kind, ticket };
  if (kind === 'refuse') return isFailure(list) ? { kind, ticket, failure: list } : null;
  const sql =
    kind === 'commit-turn' ? decodeCommit(list, rest.shift(), rest.shift()) : decodeStatements(kind, list);
  return sql && { kind: 'run', ticket, sql, timeoutMs: durationOf(rest[0]) };
}

function decodeCommit(writes: unknown, turn: unknown, next: unknown): Statements | null {
  const isHolder = next === 'queue' || next === 'successor' || next === 'writes';
  return isListOf(writes, isWrite) && isTurn(turn) && isHolder
    ? { kind: 'commit', writes, turn, next }
    : null;
}

function decodeStatements(kind: unknown, list: unknown): Statements | null {
  if (kind === 'write' && isListOf(list, isStatement)) return { kind, statements: list };
  if (kind === 'each' && isListOf(list, isRowChange)) return { kind, statements: list, first: 0 };
  if (kind === 'commit') return decodeCommit(list, FIRST_TURN, 'queue');
  return kind === 'migrate' && isListOf(list, isMigrationStep) ? { kind, steps: list } : null;
}

function isStatement(value: unknown): value is WireStatement {
  return Array.isArray(value) && typeof value[0] === 'string' && typeof value[1] === 'object';
}

/** Any other statement could turn foreign keys off, which is not possible in the middle of an entry. */
function isRowChange(value: unknown): value is WireStatement {
  return isStatement(value) && (value[1] === null ? refusalAt(value) !== null : ROW_CHANGE.test(value[0]));
}

function isTurn(value: unknown): value is Turn {
  const [number, predecessor] = Array.isArray(value) ? value : [];
  return (
    Number.isSafeInteger(number) &&
    (predecessor === null || (Number.isInteger(predecessor) && predecessor < number))
  );
}

function isWrite(value: unknown): value is TransactionWrite {
  return Array.isArray(value) && isStatement(value[0]);
}

function isMigrationStep(value: unknown): value is MigrationStep {
  return (
    Array.isArray(value) && isListOf(value[0], isStatement) && (value[1] === null || isStatement(value[1]))
  );
}

function isListOf<Item>(list: unknown, isItem: (item: unknown) => item is Item): list is Item[] {
  return Array.isArray(list) && list.every(isItem);
}

function durationOf(value: unknown): number | undefined {
  return typeof value === 'number' && value > 0 ? value : undefined;
}

// Decodes the tuples of the protocol, and decides from the write lock what a command does.
import type { ApplyMeta, Stamp } from '../../node/base/state-machine.ts';
import { deriveStamp } from '../../node/state/time/stamp-table.ts';
import {
  type MigrationStep,
  ROW_CHANGE,
  type Ticket,
  type TransactionWrite,
  type WireStatement,
} from './protocol.ts';
import type { WriteLock } from './write-lock.ts';

/** The SQL of a command. */
export type Statements =
  | { readonly kind: 'write'; readonly statements: readonly WireStatement[] }
  /** A trial runs the statements one by one, and `first` is the position of the first in their command. */
  | { readonly kind: 'each'; readonly statements: readonly WireStatement[]; readonly first: number }
  | { readonly kind: 'migrate'; readonly steps: readonly MigrationStep[] }
  | { readonly kind: 'commit'; readonly writes: readonly TransactionWrite[] };

export type Command = { readonly ticket: Ticket | null } & (
  | { readonly kind: 'run'; readonly sql: Statements; readonly timeoutMs: number | undefined }
  | { readonly kind: 'lock'; readonly isTransaction: boolean }
  | { readonly kind: 'renew' | 'unlock' }
);

/** The SQL that the writer runs for a command. */
export interface Work {
  readonly sql: Statements;
  readonly meta: ApplyMeta;
  /** For a commit, the stamp with which its transaction got the lock. */
  readonly granted?: Stamp;
}

/** A statement of a transaction that has made `position` writes. */
export interface TransactionStep {
  readonly kind: 'step';
  readonly ticket: Ticket;
  readonly statement: WireStatement;
  readonly position: number;
  readonly writes: readonly TransactionWrite[] | null;
  readonly timeoutMs: number | undefined;
}

export type Query =
  | TransactionStep
  | { readonly kind: 'direct' }
  | { readonly kind: 'wait'; readonly ticket: Ticket }
  | { readonly kind: 'each'; readonly statements: readonly WireStatement[] }
  | { readonly kind: 'read'; readonly ticket: Ticket | null; readonly statements: readonly WireStatement[] };

/** Returns null for any other value. Any client can propose one, and an error in `apply` would stop every replica. */
export function decodeCommand(value: unknown): Command | null {
  const [kind, ticket, list, timeoutMs] = Array.isArray(value) ? value : [];
  if (kind === 'lock')
    return typeof ticket === 'boolean' ? { kind, ticket: null, isTransaction: ticket } : null;
  if (kind === 'renew' || kind === 'unlock') return { kind, ticket };
  const sql = decodeStatements(kind, list);
  return sql && { kind: 'run', ticket, sql, timeoutMs: durationOf(timeoutMs) };
}

export function decodeQuery(value: unknown): Query | null {
  const [kind, ticket, sql, position, writes, timeoutMs] = Array.isArray(value) ? value : [];
  if (kind === 'direct') return { kind };
  if (kind === 'wait') return { kind, ticket };
  if (kind === 'read' && isListOf(sql, isStatement))
    return position === 'each' ? { kind: 'each', statements: sql } : { kind, ticket, statements: sql };
  if (kind !== 'step' || !isStatement(sql) || !isListOf(writes ?? [], isWrite)) return null;
  return { kind, ticket, statement: sql, position, writes, timeoutMs: durationOf(timeoutMs) };
}

/** Moves the lock past a command. Returns the command's work, or its result if it runs no SQL. */
export function decide(
  command: Command,
  meta: ApplyMeta,
  lock: WriteLock,
): Work | { readonly result: unknown } {
  const stamp = meta.stamp as Stamp;
  lock.renew(command.ticket, stamp);
  const decision = decisionOf(command, meta, lock);
  if (command.kind !== 'renew') lock.leave(command.ticket);
  // A transaction that gets the lock here must not repeat the random values of this command's statements.
  if (!lock.isEmpty)
    lock.grant(command.kind === 'run' && command.sql.kind === 'each' ? stampAt(stamp, -1) : stamp);
  return decision;
}

/** Gives each write of a transaction or group its own seed. */
export function stampAt(stamp: Stamp, position: number): Stamp {
  return deriveStamp(stamp, String(position));
}

export function statementsIn(sql: Statements): readonly WireStatement[] {
  if (sql.kind === 'commit') return sql.writes.map(([statement]) => statement);
  if (sql.kind !== 'migrate') return sql.statements;
  return sql.steps.flatMap(([statements, unless]) =>
    unless === null ? statements : [unless, ...statements],
  );
}

function decisionOf(command: Command, meta: ApplyMeta, lock: WriteLock): ReturnType<typeof decide> {
  const stamp = meta.stamp as Stamp;
  if (command.kind === 'lock') {
    // The seed tells this ticket from one at the same index in a cluster that was restored from a backup.
    const ticket = `${meta.index}.${stamp.seed.slice(0, 12)}`;
    lock.join(ticket, command.isTransaction, stamp);
    return { result: [ticket, lock.isGranted(ticket)] };
  }
  if (command.kind !== 'run') return { result: null };
  const { sql } = command;
  if (sql.kind !== 'commit') return lock.isHeldByTransaction ? { result: null } : { sql, meta };
  const granted = lock.stampOf(command.ticket);
  return granted === undefined ? { result: null } : { sql, meta, granted };
}

function decodeStatements(kind: unknown, list: unknown): Statements | null {
  if (kind === 'write' && isListOf(list, isStatement)) return { kind, statements: list };
  if (kind === 'each' && isListOf(list, isRowChange)) return { kind, statements: list, first: 0 };
  if (kind === 'commit' && isListOf(list, isWrite)) return { kind, writes: list };
  return kind === 'migrate' && isListOf(list, isMigrationStep) ? { kind, steps: list } : null;
}

function isStatement(value: unknown): value is WireStatement {
  return Array.isArray(value) && typeof value[0] === 'string' && typeof value[1] === 'object';
}

/** Any other statement could turn foreign keys off, which is not possible in the middle of an entry. */
function isRowChange(value: unknown): value is WireStatement {
  return isStatement(value) && value[1] !== null && ROW_CHANGE.test(value[0]);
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

// Prepares the statements of `SqlClient.migrate`, which the migrators of other libraries call.

import { doubtfulCallsIn } from '../../migrations/refused-writes.ts';
import { withoutOuterTransaction } from '../../migrations/steps/outer-transaction.ts';
import { isWord, statementsOf, type Token } from '../../rules/sql-text.ts';
import type { MigrationStep, WireStatement } from '../protocol/protocol.ts';
import { SqlError } from '../protocol/statements.ts';

const DRIZZLE_JOURNAL_INSERT = /^INSERT INTO ("[^"]+") \("hash", "created_at"\) VALUES ?\(\?, \?\)\s*$/;

/**
 * Drizzle's migrator reads its journal, and then sends the missing migrations, each followed by its journal entry.
 * Instances that start together all find the same ones missing, so the command looks for each entry again.
 *
 * @throws SqlError if the statements would leave a default or trigger that every write is refused for.
 */
export function migrationSteps(statements: readonly WireStatement[]): MigrationStep[] {
  refuseTimeZones(statements);
  const steps: MigrationStep[] = [];
  let from = 0;
  for (const [at, [sql, values]] of statements.entries()) {
    const journal = DRIZZLE_JOURNAL_INSERT.exec(sql)?.[1];
    if (journal === undefined) continue;
    const unless = [`SELECT 1 FROM ${journal} WHERE hash = ? AND created_at = ?`, values] as const;
    steps.push([runnable(statements.slice(from, at + 1)), unless]);
    from = at + 1;
  }
  return [...steps, [runnable(statements.slice(from)), null]];
}

function runnable(statements: readonly WireStatement[]): WireStatement[] {
  return withoutOuterTransaction(statements.map(([sql]) => sql)).map((sql, at) => {
    // A migration's file can have several statements, or none, between two of Drizzle's breakpoints.
    const [first, second] = statementsOf(sql);
    return [sql, first === undefined || second !== undefined ? null : (statements[at]?.[1] ?? null)];
  });
}

const NEVER_ALLOWED = /'localtime'|'utc'|total_changes/i;

/** A client sees no schema, so it spares every object that a later statement may have dropped or renamed. */
function refuseTimeZones(statements: readonly WireStatement[]): void {
  if (!statements.some(([sql]) => NEVER_ALLOWED.test(sql))) return;
  const parsed = statements.flatMap(([sql], statementIndex) =>
    Array.from(statementsOf(sql), ({ tokens }) => ({ tokens, statementIndex, object: objectOf(tokens) })),
  );
  for (const [at, { tokens, statementIndex, object }] of parsed.entries()) {
    const refused = object && doubtfulCallsIn(tokens).find(({ call }) => NEVER_ALLOWED.test(call));
    if (!refused) continue;
    const later = parsed.slice(at + 1).filter((one) => one.object === object);
    if (later.some((one) => one.tokens.some((token) => isWord(token, 'drop') || isWord(token, 'rename'))))
      continue;
    const message = `writes would fail in ${object}: ${refused.call.replace('0,', '...,')} is not allowed, because it differs between replicas`;
    throw new SqlError({ message, code: 'SQLITE_ERROR', rawCode: 1, statementIndex });
  }
}

/** Returns the table or trigger that a statement creates, alters or drops. */
function objectOf(tokens: readonly Token[]): string | undefined {
  if (!isWord(tokens[1], 'table') && !isWord(tokens[1], 'trigger')) return undefined;
  return tokens.slice(2, 9).find(({ text }) => !/^(if|not|exists|main|\.)$/.test(text))?.text;
}

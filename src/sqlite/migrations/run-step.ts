import { CommandRefused, StateMachineFailed } from '../../common/errors.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { SqlConnection } from '../connection.ts';
import { type Connect, type DriverConnection, quoteName } from '../driver.ts';
import type { SqlMigration } from '../options.ts';
import { statementsOf } from '../rules/sql-text.ts';
import { isIgnored, kindOf, whyNotInCommand, whyNotUnderSecondRules } from '../rules/statement-rules.ts';

const SYNTAX_ERROR = /syntax error$|^unrecognized token|^incomplete input/;
const QUOTED_LENGTH_MAX = 200;

/**
 * Refuses the steps after `version` if they can never succeed. Other errors are left to the trial, because a step may
 * alter a table that an earlier step or a command creates.
 *
 * @throws StateMachineFailed
 */
export function checkSteps(
  steps: readonly SqlMigration[],
  version: number,
  connect: Connect,
  hasSecondRules: boolean,
): void {
  if (version >= steps.length) return;
  const empty = connect(':memory:');
  try {
    for (const [at, step] of steps.entries()) {
      if (at < version || typeof step !== 'string') continue;
      for (const { sql, tokens } of statementsOf(step)) {
        // Pragmas and the like are left to the trial, because merely compiling one can apply it.
        if (hasSecondRules && (kindOf(tokens) === null || isIgnored(tokens))) continue;
        const refusal = hasSecondRules ? whyNotUnderSecondRules(tokens, new Set()) : whyNotInCommand(tokens);
        const why = refusal ?? syntaxErrorOf(sql, empty);
        if (why !== null) throw stepFailed(at + 1, sql, new CommandRefused(why));
      }
    }
  } finally {
    empty.close();
  }
}

/**
 * Runs the step that creates `version`. A refused statement must not escape as `CommandRefused`, because a step can
 * also run at the start of a command, which would then count as refused.
 *
 * @throws StateMachineFailed, or the error of a failing disk.
 */
export function runStep(step: SqlMigration, version: number, db: SqlConnection): unknown {
  let current: string | null = null;
  try {
    if (typeof step !== 'string') return step(db);
    for ({ sql: current } of statementsOf(step)) db.exec(current);
    return undefined;
  } catch (error) {
    throw error instanceof CommandRefused ? stepFailed(version, current, error) : error;
  }
}

/**
 * SQLite stops parsing at a table that exists already, or that is missing. The statement is therefore compiled in an
 * empty database, and again with a stand-in for the table that it lacks.
 */
function syntaxErrorOf(sql: string, empty: DriverConnection): string | null {
  let message = errorOf(() => empty.prepare(sql));
  const missing = /^no such table: (?:main\.)?(.+)$/s.exec(message)?.[1];
  if (missing !== undefined) {
    empty.exec('BEGIN');
    errorOf(() => empty.exec(`CREATE TABLE ${quoteName(missing)} (kontiki_stand_in)`));
    message = errorOf(() => empty.prepare(sql));
    empty.exec('ROLLBACK');
  }
  return SYNTAX_ERROR.test(message) ? message : null;
}

function errorOf(call: () => unknown): string {
  try {
    call();
    return '';
  } catch (error) {
    return messageOf(error);
  }
}

function stepFailed(version: number, sql: string | null, cause: unknown): StateMachineFailed {
  const text = sql?.replace(/\s+/g, ' ').trim() ?? '';
  const statement = text.length > QUOTED_LENGTH_MAX ? `${text.slice(0, QUOTED_LENGTH_MAX)}...` : text;
  return new StateMachineFailed(
    `step ${version} of \`migrations\` fails${sql === null ? '' : ` at "${statement}"`}: ${messageOf(cause)}`,
    { reason: 'migrate-failed', cause },
  );
}

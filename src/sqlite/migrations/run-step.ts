import { CommandRefused, StateMachineFailed } from '../../common/errors.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { SqlConnection } from '../base/connection.ts';
import { type Connect, type DriverConnection, quoteName } from '../base/driver.ts';
import { excerptOf, lineAt, type ParsedStatement, statementsOf } from '../rules/sql-text.ts';
import { isIgnored, kindOf, misspellingIn, pragmaOf } from '../rules/statement-rules.ts';
import { whyRefused } from '../state/open-state.ts';
import type { RefusedWrite } from './refused-writes.ts';
import { withoutOuterTransaction } from './steps/outer-transaction.ts';
import type { PlacedStep } from './steps/plans.ts';

export type RunnableStep = Pick<PlacedStep, 'name' | 'body' | 'at'>;

const SYNTAX_ERROR = /syntax error$|^unrecognized token|^incomplete input/;

/**
 * Returns the error of the first step that can never succeed, or null. Other errors are left to the trial, because a
 * step may alter a table that an earlier step or a command creates.
 */
export function flawAmong(
  steps: readonly RunnableStep[],
  connect: Connect,
  hasSecondRules: boolean,
): StateMachineFailed | null {
  if (steps.length === 0) return null;
  const empty = connect(':memory:');
  try {
    for (const step of steps) {
      for (const statement of statementsIn(step)) {
        const why = misspellingIn(statement) ?? flawOf(statement, empty, hasSecondRules);
        if (why !== null) return stepFailed(step, statement, new CommandRefused(why));
      }
    }
    return null;
  } finally {
    empty.close();
  }
}

/**
 * Runs a step. A refused statement must not escape as `CommandRefused`, because a step can also run at the start of a
 * command, which would then count as refused.
 *
 * @throws StateMachineFailed, or the error of a failing disk.
 */
export function runStep(step: RunnableStep, commandFormat: number, db: SqlConnection): unknown {
  const { body } = step;
  let current: ParsedStatement | null = null;
  try {
    if (typeof body !== 'string') return body(db);
    const [script = body] = commandFormat === 1 ? [] : withoutOuterTransaction([body]);
    for (current of statementsOf(script)) db.exec(current.sql);
    return undefined;
  } catch (error) {
    throw error instanceof CommandRefused ? stepFailed(step, current, error) : error;
  }
}

/** Returns the error for a refused write, with the last statement of these steps that can have caused it. */
export function blameFor(
  { object, word, why }: RefusedWrite,
  steps: readonly RunnableStep[],
): StateMachineFailed {
  const statements = steps.flatMap((step) =>
    Array.from(statementsIn(step), (statement) => ({ step, statement })),
  );
  const mentioning = (...names: string[]): (typeof statements)[number] | undefined =>
    statements.findLast(
      ({ statement: { tokens } }) =>
        kindOf(tokens) === 'schema' &&
        names.every((name) => tokens.some(({ text }) => text === name.toLowerCase())),
    );
  const culprit = mentioning(object, word) ?? mentioning(word);
  return stepFailed(
    culprit?.step ?? (steps.at(-1) as RunnableStep),
    culprit?.statement ?? null,
    new CommandRefused(why),
  );
}

/** A step that is a function has no statements. */
function statementsIn({ body }: RunnableStep): Iterable<ParsedStatement> {
  return statementsOf(typeof body === 'string' ? body : '');
}

function flawOf(
  { sql, tokens }: ParsedStatement,
  empty: DriverConnection,
  hasSecondRules: boolean,
): string | null {
  // Pragmas and the like are left to the trial, because merely compiling one can apply it.
  if (hasSecondRules && (kindOf(tokens) === null || isIgnored(tokens))) return null;
  return whyRefused(tokens, hasSecondRules) ?? syntaxErrorOf(sql, empty);
}

/**
 * SQLite stops parsing at a table that exists already, or that is missing. The statement is therefore compiled in an
 * empty database, and again with a substitute for the table that it lacks.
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

export function stepFailed(
  step: RunnableStep,
  statement: ParsedStatement | null,
  cause: unknown,
): StateMachineFailed {
  const subject = step.name === null ? `step ${step.at + 1} of \`migrations\`` : `migration ${step.name}`;
  const why = (statement && (misspellingIn(statement) ?? whyCounter(statement))) ?? messageOf(cause);
  return new StateMachineFailed(
    statement === null
      ? `${subject} fails: ${why}`
      : `${subject} fails at "${excerptOf(statement.text)}": ${why} (line ${lineAt(String(step.body), statement.start)})`,
    { reason: 'migrate-failed', cause },
  );
}

function whyCounter({ tokens }: ParsedStatement): string | null {
  return pragmaOf(tokens)?.name === 'user_version'
    ? 'PRAGMA user_version is not allowed, because Kontiki counts the migrations in it: delete this line'
    : null;
}

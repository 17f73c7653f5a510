// Adds to an error of SQL which statement of a batch or script has failed.
import { excerptOf, lineAt, statementsOf } from '../../rules/sql-text.ts';
import { misspellingIn } from '../../rules/statement-rules.ts';
import type { Failure, WireStatement } from '../protocol/protocol.ts';
import { failureBehind, SqlError } from '../protocol/statements.ts';

/** @param position - The statement that has failed, if the caller has sent them one by one. */
export function locatedInBatch(
  error: unknown,
  statements: readonly WireStatement[],
  position?: number,
): unknown {
  const failure = failureBehind(error);
  const statementIndex = position ?? failure?.statementIndex ?? -1;
  const [sql] = statements[statementIndex] ?? [];
  if (failure === undefined || sql === undefined) return error;
  const place = statements.length === 1 ? null : `statement ${statementIndex + 1}`;
  return located({ ...failure, statementIndex }, sql.slice(failure.inScript?.[1]), place);
}

/** @param offsets - Where the statements begin, if they were sent as a batch and not as one script. */
export function locatedInScript(
  error: unknown,
  script: string,
  offsets: readonly number[] = [],
  position?: number,
): unknown {
  const failure = failureBehind(error);
  const index = position ?? failure?.statementIndex ?? -1;
  const [statementIndex, offset] = failure?.inScript ?? [index, offsets[index]];
  if (failure === undefined || offset === undefined) return error;
  const place = `statement ${statementIndex + 1}, line ${lineAt(script, offset)}`;
  return located({ ...failure, statementIndex }, script.slice(offset), place);
}

const unplaced = new WeakMap<SqlError, Failure>();

/** Returns the message of an error without the place of its statement, for a caller that names the place itself. */
export function messageWithoutPlace(error: SqlError): string {
  const failure = unplaced.get(error);
  return (failure === undefined ? error : new SqlError(failure)).message;
}

/** Enough for an excerpt. A statement can be megabytes long. */
const PARSED_LENGTH_MAX = 10_000;

function located(failure: Failure, sql: string, place: string | null): SqlError {
  const [statement] = statementsOf(sql.slice(0, PARSED_LENGTH_MAX));
  const message = (statement && misspellingIn(statement)) ?? failure.message;
  if (place === null) return new SqlError({ ...failure, message });
  const excerpt = excerptOf(statement?.text ?? sql);
  const error = new SqlError({ ...failure, message: `${message} (${place}: ${excerpt})` });
  unplaced.set(error, { ...failure, message: `${message} (${excerpt})` });
  return error;
}

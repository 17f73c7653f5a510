import type { SqlColumn } from '../base/connection.ts';
import { type DriverConnection, type DriverStatement, type DriverValue, prepare } from '../base/driver.ts';
import { type ParsedStatement, type Placeholder, statementsOf } from './sql-text.ts';

/** A statement whose rows are arrays, in the order of `columns`. */
export interface ArrayStatement {
  readonly columns: readonly SqlColumn[];
  run(values: DriverValue[]): ReturnType<DriverStatement['run']>;
  rows(values: DriverValue[], isFirstEnough: boolean): DriverValue[][];
}

export function plainStatement(
  connection: DriverConnection,
  sql: string,
  returnsRows: boolean,
): ArrayStatement {
  const statement = prepare(connection, sql);
  if (returnsRows) (statement.setReturnArrays ?? statement.raw)?.call(statement, true);
  return {
    columns: returnsRows ? statement.columns().map(({ name, type = null }) => ({ name, type })) : [],
    run: (values) => statement.run(...values),
    rows(values, isFirstEnough) {
      const rows = isFirstEnough
        ? [statement.get(...values)].filter((row) => row !== undefined)
        : statement.all(...values);
      return rows as unknown as DriverValue[][];
    },
  };
}

/**
 * Prepares a statement whose columns have the names that SQLite gives them for the user's text. SQLite names a column without
 * an alias after its text, which includes comments. Each `?` that replaces another form of parameter therefore gets a comment,
 * from which the name is restored.
 */
export function namedStatement(
  connection: DriverConnection,
  { text, sql }: ParsedStatement,
  returnsRows: boolean,
): ArrayStatement {
  if (sql === text) return plainStatement(connection, sql, returnsRows);
  const [withLabels] = statementsOf(text, labelled);
  const plain = plainStatement(connection, (withLabels as ParsedStatement).sql, returnsRows);
  return { ...plain, columns: plain.columns.map(({ name, type }) => ({ name: unlabelled(name), type })) };
}

const labelled: Placeholder = (written) => (written === '?' ? written : `?/*kontiki ${written}*/`);
const unlabelled = (name: string): string => name.replaceAll(/\?\/\*kontiki ([^*]+)\*\//g, '$1');

/** Converts the values in place, because a copy of a million rows takes a hundred megabytes. */
export function convertCells<From, To>(rows: From[][], convert: (value: From) => To): To[][] {
  for (const row of rows as unknown[][])
    for (let at = 0; at < row.length; at += 1) row[at] = convert(row[at] as From);
  return rows as unknown as To[][];
}

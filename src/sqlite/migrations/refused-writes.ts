// SQLite evaluates a default, a check or a trigger only at a write. One that the rules refuse would therefore pass its
// migration, and then fail every write to its table.
import { CommandRefused } from '../../common/errors.ts';
import type { SqlConnection } from '../base/connection.ts';
import { type DriverConnection, prepare } from '../base/driver.ts';
import { DATE_FUNCTIONS } from '../rules/date-functions.ts';
import { isSymbol, statementsOf, type Token } from '../rules/sql-text.ts';

export interface RefusedWrite {
  /** The table, index or trigger. */
  readonly object: string;
  /** The function that is refused, or the column whose default is. */
  readonly word: string;
  readonly why: string;
}

const OBJECTS = `SELECT type, name, sql FROM main.sqlite_schema
  WHERE type <> 'view' AND sql NOT NULL AND name NOT GLOB 'kontiki_*'`;
const DEFAULTS =
  "SELECT name, dflt_value AS sql FROM pragma_table_xinfo(?) WHERE dflt_value GLOB '[^\"]*(*)*'";

/** Finds the parts of the schema that `db` would refuse. It must be the connection of a running command. */
export function refusedWrites(writer: DriverConnection, db: SqlConnection): RefusedWrite[] {
  return prepare(writer, OBJECTS)
    .all()
    .flatMap(({ type, name = null, sql }) => {
      const [{ tokens = [] } = {}] = statementsOf(String(sql));
      const defaults = type === 'table' ? prepare(writer, DEFAULTS).all(name) : [];
      const probes = [
        ...defaults.map((column) => ({ word: String(column.name), call: String(column.sql) })),
        ...doubtfulCallsIn(tokens),
      ];
      return probes.flatMap(({ word, call }) => {
        const why = refusalOf(() => db.prepare(`SELECT ${call}\n`).get());
        return why === null
          ? []
          : { object: String(name), word, why: `writes would fail in the ${type} ${name}: ${why}` };
      });
    });
}

/** Returns the calls whose results can differ between replicas, reduced to the argument that causes this. */
export function doubtfulCallsIn(
  tokens: readonly Token[],
): { readonly word: string; readonly call: string }[] {
  const functions: string[] = [];
  return tokens.flatMap((token, at) => {
    if (isSymbol(token, '(')) functions.push(tokens[at - 1]?.text ?? '');
    const word = (isSymbol(token, ')') ? functions.pop() : functions.at(-1)) ?? '';
    if (isSymbol(token, ')') && isSymbol(tokens[at - 1], '(') && /^(total_changes|random)$/.test(word))
      return { word, call: `${word}()` };
    const isArgument = isSymbol(tokens[at - 1], '(') || isSymbol(tokens[at - 1], ',');
    const call = isArgument && token.kind === 'string' ? dateCall(word, token.text) : null;
    return call === null ? [] : { word, call };
  });
}

function dateCall(name: string, argument: string): string | null {
  if (!DATE_FUNCTIONS.includes(name) || !/^(now|localtime|utc)$/.test(argument)) return null;
  const format = name === 'strftime' ? "'%s', " : '';
  const time = argument !== 'now' || name === 'timediff' ? '0, ' : '';
  return `${name}(${format}${time}'${argument}')`;
}

function refusalOf(run: () => unknown): string | null {
  try {
    run();
    return null;
  } catch (error) {
    if (!(error instanceof CommandRefused)) throw error;
    return /is not allowed|^no such function/.test(error.message) ? error.message : null;
  }
}

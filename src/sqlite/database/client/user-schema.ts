import { isWord, statementsOf, visitTokens } from '../../rules/sql-text.ts';
import type { WireStatement } from '../protocol/protocol.ts';

const READS_SCHEMA = /sqlite_(master|schema)/i;
const SCHEMA_NAME = /^["`[]?(sqlite_master|sqlite_schema)["`\]]?$/i;
const USER_SCHEMA = ['sqlite_master', 'sqlite_schema']
  .map(
    (name) =>
      `${name} AS (SELECT * FROM main.${name} WHERE name NOT GLOB 'kontiki_*' AND tbl_name NOT GLOB 'kontiki_*')`,
  )
  .join(', ');

/**
 * Hides Kontiki's tables and triggers from a SELECT on the schema, because schema tools offer to drop what they do not
 * know. A common table expression shadows the schema table, so `main.sqlite_schema` still has all rows.
 */
export function withUserSchema(query: WireStatement): WireStatement {
  const [sql, args] = query;
  // A common table expression has no rowid, and a query that names Kontiki's tables means to find them.
  if (!READS_SCHEMA.test(sql) || /\b(rowid|_rowid_|oid)\b|\bkontiki_|\bmain\W+sqlite_/i.test(sql))
    return query;
  const [{ tokens = [], start = 0 } = {}] = statementsOf(sql);
  const select = isWord(tokens[0], 'select') ? withOneName(sql.slice(start)) : null;
  return select === null ? query : [`WITH ${USER_SCHEMA} ${select}`, args];
}

/**
 * SQLite accepts either name of the schema table before a column, whichever name the FROM clause has. A common table
 * expression has only one name, so the table is renamed to the one that its columns use. Returns null if they use both.
 */
function withOneName(sql: string): string | null {
  const uses: { readonly name: string; readonly from: number; readonly to: number; isQualifier: boolean }[] =
    [];
  let previous = { source: '', at: 0 };
  visitTokens(sql, (source, at) => {
    const [last, name] = [uses.at(-1), SCHEMA_NAME.exec(source)?.[1]?.toLowerCase()];
    if (source === '.' && last?.from === previous.at) last.isQualifier = true;
    if (name !== undefined && previous.source.toLowerCase() !== 'as')
      uses.push({ name, from: at, to: at + source.length, isQualifier: false });
    previous = { source, at };
  });
  const name = uses.find(({ isQualifier }) => isQualifier)?.name;
  const others = uses.filter((use) => use.name !== name);
  if (name === undefined || others.length === 0) return sql;
  if (uses.some((use) => use.isQualifier !== (use.name === name))) return null;
  return others.reduceRight((text, { from, to }) => text.slice(0, from) + name + text.slice(to), sql);
}

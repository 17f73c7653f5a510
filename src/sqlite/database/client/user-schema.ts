import { isWord, statementsOf } from '../../rules/sql-text.ts';
import type { WireStatement } from '../protocol.ts';

const READS_SCHEMA = /sqlite_(master|schema)/i;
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
  return isWord(tokens[0], 'select') ? [`WITH ${USER_SCHEMA} ${sql.slice(start)}`, args] : query;
}

// The rules work on the SQL text, because `better-sqlite3` has no authorizer and both drivers must refuse the same
// statements. Triggers and views are created by statements, so the rules cover their bodies too.
import { isSymbol, isWord, type ParsedStatement, statementsOf, type Token, visitTokens } from './sql-text.ts';

/** Whether a statement only reads, changes rows, or changes the schema. */
export type StatementKind = 'read' | 'write' | 'schema';

/** Returns the kind of a statement, or null if replicas never run such statements. */
export function kindOf(tokens: readonly Token[]): StatementKind | null {
  const first = (tokens[0]?.kind === 'word' ? tokens[0].text : outerWordsOf(tokens)[0]) ?? '';
  if (/^(create|alter|drop|reindex)$/.test(first)) return 'schema';
  if (/^(insert|replace|update|delete)$/.test(first)) return 'write';
  if (first === 'with')
    return outerWordsOf(tokens).some((word) => /^(into|update|delete)$/.test(word)) ? 'write' : 'read';
  return first === 'select' || first === 'values' ? 'read' : null;
}

const OTHER_FIRST_WORDS =
  /^(analyze|attach|begin|commit|detach|end|explain|pragma|release|rollback|savepoint|vacuum)$/;

/** Returns SQLite's error for a statement that begins with no keyword. The rules would call it "not allowed". */
export function misspellingIn({ tokens, text }: ParsedStatement): string | null {
  const [first] = tokens;
  if (first === undefined || kindOf([first]) !== null || OTHER_FIRST_WORDS.test(first.text)) return null;
  return `near "${/^\w{1,100}|^./su.exec(text)?.[0]}": syntax error`;
}

/** Returns the reason why a query may not run the statement, or null if it may. */
export function whyNotInQuery(tokens: readonly Token[]): string | null {
  const isPlan = ['explain', 'query', 'plan'].every((word, position) => isWord(tokens[position], word));
  if (isPlan ? kindOf(tokens.slice(3)) !== null : kindOf(tokens) === 'read') return null;
  return 'a query can run only SELECT, VALUES and EXPLAIN QUERY PLAN';
}

/**
 * Returns the reason why a command may not run a statement that has a kind, or null if it may.
 *
 * @param shadows - The tables in which virtual tables keep their data. Only some drivers protect them.
 */
export function whyNotUnderSecondRules(
  tokens: readonly Token[],
  shadows: ReadonlySet<string>,
): string | null {
  const kind = kindOf(tokens);
  const words = outerWordsOf(tokens);
  if (kind === 'write' && !words.includes('into') && words.includes('limit')) return LIMIT;
  if (isWord(tokens[0], 'create') && isWord(tokens[1], 'virtual')) {
    const module = tokens[tokens.findIndex((token) => isWord(token, 'using')) + 1]?.text ?? '';
    if (!/^(fts5|rtree|rtree_i32)$/.test(module)) return 'a virtual table must use fts5, rtree or rtree_i32';
    if (tokens.some(({ text }) => text === 'contentless_delete'))
      return 'contentless_delete is not allowed, because its ranks differ between versions of SQLite';
  }
  // SQLite accepts a string in place of a name, but not in a list of values that reads no table.
  const isData = kind === 'write' && !tokens.some((token) => isWord(token, 'from') || isWord(token, 'in'));
  const dataFrom = isData ? tokens.findIndex((token) => isWord(token, 'values')) : -1;
  for (let position = 0; position < tokens.length; position += 1) {
    const { kind: type, text } = tokens[position] as Token;
    if (type === 'symbol' || (type === 'string' && dataFrom >= 0 && position > dataFrom)) continue;
    if (RESERVED_NAME.test(text) && (text !== 'sqlite_sequence' || kind === 'schema')) return reserved(text);
    if (
      shadows.has(text) &&
      BEFORE_TABLE.test(tokens[position - (isSymbol(tokens[position - 1], '.') ? 3 : 1)]?.text ?? '')
    )
      return reserved(text);
  }
  return null;
}

/**
 * Whether the second rules skip a statement. `ANALYZE` and the statistics in a dump would make builds of SQLite choose
 * different plans. A dump also creates `sqlite_sequence`, which exists as soon as a table needs it.
 */
export function isIgnored(tokens: readonly Token[]): boolean {
  const start = tokens
    .slice(0, 6)
    .map(({ text }) => text)
    .join(' ');
  return /^(analyze( |$)|insert into sqlite_stat\d |create table if not exists sqlite_sequence$)/.test(start);
}

const BEFORE_TABLE = /^(into|update|from|join|table|exists|replace|ignore|abort|fail|rollback)$/;
export const LIMIT =
  'LIMIT is not allowed in UPDATE and DELETE, because only some builds of SQLite support it: use a subquery';
export const reserved = (name: string): string =>
  `${name} is not allowed in a command: it is internal, or can differ between replicas`;

/** Returns the name and the value of a `PRAGMA`, in lower case, or null for another statement. */
export function pragmaOf(
  tokens: readonly Token[],
): { readonly name: string; readonly value: string | null } | null {
  if (!isWord(tokens[0], 'pragma')) return null;
  const [name, , ...rest] = tokens.slice(tokens[1]?.text === 'main' && isSymbol(tokens[2], '.') ? 3 : 1);
  return { name: name?.text ?? '', value: rest.find(({ kind }) => kind !== 'symbol')?.text ?? null };
}

export const IGNORED_PRAGMAS =
  /^(analysis_limit|auto_vacuum|busy_timeout|cache_size|encoding|journal_mode|journal_size_limit|locking_mode|mmap_size|optimize|page_size|secure_delete|synchronous|temp_store|wal_autocheckpoint|wal_checkpoint|writable_schema)$/;

export const isOn = (value: string): boolean => /^(on|yes|true|0*[1-9]\d*)$/.test(value);

/** Returns the `SELECT` for a pragma that only describes the schema or the data, or null for another statement. */
export function introspectionOf({ tokens, text }: ParsedStatement): ParsedStatement | null {
  const pragma = pragmaOf(tokens);
  if (pragma === null || !/^(table_x?info|index_(x?info|list)|foreign_key_(list|check))$/.test(pragma.name))
    return null;
  const written = /[(=]\s*["'`[]?(.*?)["'`\]]?\s*\)?\s*$/s.exec(text)?.[1];
  const argument = written === undefined ? '' : `('${written.replaceAll("'", "''")}')`;
  // The order in which SQLite checks the tables depends on when the connection was opened.
  const order = pragma.name === 'foreign_key_check' ? ' ORDER BY 1, 2, 4' : '';
  const [statement = null] = statementsOf(`SELECT * FROM pragma_${pragma.name}${argument}${order}`);
  return statement;
}

/** Replaces the conflict resolution `ROLLBACK`, which would undo the other commands of the shared transaction. */
export const ROLLBACK_MARK = 'ABORT/*ROLLBACK*/';

/** Returns one statement with `ROLLBACK_MARK` in `OR ROLLBACK`, `ON CONFLICT ROLLBACK` and `RAISE(ROLLBACK`. */
export function withoutRollback(sql: string): string {
  let [result, copied, before] = ['', 0, ['', '']];
  visitTokens(sql, (source, at) => {
    const word = source.toLowerCase();
    if (word === 'rollback' && /^((insert|update) or|on conflict|raise \()$/.test(before.join(' '))) {
      result += sql.slice(copied, at) + ROLLBACK_MARK;
      copied = at + source.length;
    }
    before = [before[1] ?? '', word];
  });
  return result + sql.slice(copied);
}

export const RESERVED_NAME: RegExp =
  /^(?:(?:kontiki|sqlite|pragma(?!_table_x?info$))_\w+|dbstat|fts3_tokenizer)$/;

/** Returns the keywords and names that are outside all parentheses. */
export function outerWordsOf(tokens: readonly Token[]): string[] {
  let depth = 0;
  const words: string[] = [];
  for (const token of tokens) {
    if (isSymbol(token, '(')) depth += 1;
    else if (isSymbol(token, ')')) depth -= 1;
    else if (depth === 0 && token.kind === 'word') words.push(token.text);
  }
  return words;
}

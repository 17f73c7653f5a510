// The rules work on the SQL text, because `better-sqlite3` has no authorizer and both drivers must refuse the same
// statements. Triggers and views are created by statements, so the rules cover their bodies too.
import { isSymbol, isWord, type Token } from './sql-text.ts';

/** Whether a statement only reads, changes rows, or changes the schema. */
export type StatementKind = 'read' | 'write' | 'schema';

/** Returns the kind of a statement, or null if replicas never run such statements. */
export function kindOf(tokens: readonly Token[]): StatementKind | null {
  const [first = '', ...rest] = outerWordsOf(tokens);
  if (/^(create|alter|drop|reindex)$/.test(first)) return 'schema';
  if (/^(insert|replace|update|delete)$/.test(first)) return 'write';
  if (first === 'with') return rest.some((word) => /^(into|update|delete)$/.test(word)) ? 'write' : 'read';
  return first === 'select' || first === 'values' ? 'read' : null;
}

/** Returns the reason why a query may not run the statement, or null if it may. */
export function whyNotInQuery(tokens: readonly Token[]): string | null {
  const isPlan = ['explain', 'query', 'plan'].every((word, position) => isWord(tokens[position], word));
  if (isPlan ? kindOf(tokens.slice(3)) !== null : kindOf(tokens) === 'read') return null;
  return 'a query can run only SELECT, VALUES and EXPLAIN QUERY PLAN';
}

/** Returns the reason why a command may not run the statement, or null if it may. */
export function whyNotInCommand(tokens: readonly Token[]): string | null {
  const kind = kindOf(tokens);
  if (kind === null)
    return `${tokens[0]?.text.toUpperCase()} is not allowed: a command can only read rows, change rows and change the schema`;
  if (isWord(tokens[0], 'create') && /^(temp|temporary)$/.test(tokens[1]?.text ?? '')) return TEMP;
  if (isWord(tokens[0], 'create') && isWord(tokens[1], 'virtual'))
    return 'CREATE VIRTUAL TABLE is not allowed: the stored content of a virtual table can differ between replicas';
  const words = outerWordsOf(tokens);
  if (kind === 'write' && !words.includes('into') && words.includes('limit'))
    return 'LIMIT is not allowed in UPDATE and DELETE, because only some builds of SQLite support it: use a subquery';
  for (const [position, token] of tokens.entries()) {
    const next = tokens[position + 1];
    // Commands share a transaction. These two are the only ways in which one could affect the others.
    if (isWord(token, 'rollback'))
      return 'ROLLBACK is not allowed, because it would undo other commands: use ABORT, which refuses this command';
    if (isWord(token, 'initially') && isWord(next, 'deferred'))
      return 'INITIALLY DEFERRED is not allowed: a constraint must be checked before the command returns its result';
    if (token.text === 'temp' && isSymbol(next, '.')) return TEMP;
    // SQLite accepts a string in place of a name, so strings are checked too.
    if (RESERVED_NAME.test(token.text))
      return `${token.text} is not allowed in a command: it is internal, or can differ between replicas`;
  }
  return null;
}

const TEMP = 'TEMP is not allowed: temporary objects are lost when a replica restarts';

const RESERVED_NAME = /^(?:(?:kontiki|sqlite|pragma(?!_table_x?info$))_\w+|dbstat|fts3_tokenizer)$/;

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

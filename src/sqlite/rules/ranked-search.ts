// FTS5 carries out `ORDER BY rank` in a statement of its own. With `node:sqlite`, that statement reports a mistake such
// as a missing row as plain SQLITE_CORRUPT, which looks like a damaged file and forbids further writes in the transaction.
import { type DriverConnection, prepare } from '../base/driver.ts';
import { type ParsedStatement, visitTokens } from './sql-text.ts';

/** The bit of FTS5's index number that stands for its own sorting. */
const ORDER_BY_RANK = 0x20;

/** Whether FTS5 does the sorting anywhere in a statement, including its views and triggers. */
export function sortsByRank(connection: DriverConnection, { sql, parameters }: ParsedStatement): boolean {
  const program = prepare(connection, `EXPLAIN ${sql}`).all(...parameters.map(() => null));
  // The two instructions before `VFilter` load the index number and the number of arguments.
  return program.some(
    ({ opcode }, at) => opcode === 'VFilter' && (Number(program[at - 2]?.p1) & ORDER_BY_RANK) !== 0,
  );
}

/** Repeats the term of each `ORDER BY rank`. The order is the same, but FTS5 leaves two terms to SQLite. */
export function withoutRankSorter(sql: string): string {
  const tokens: { readonly word: string; readonly at: number; readonly end: number }[] = [];
  visitTokens(sql, (source, at) => tokens.push({ word: source.toLowerCase(), at, end: at + source.length }));
  let result = sql;
  for (const [position, { word, end }] of [...tokens.entries()].reverse()) {
    if (!/^["`[]?rank["`\]]?$/.test(word)) continue;
    const first = position - (tokens[position - 1]?.word === '.' ? 2 : 0);
    if (tokens[first - 2]?.word !== 'order' || tokens[first - 1]?.word !== 'by') continue;
    const last = position + (/^(asc|desc)$/.test(tokens[position + 1]?.word ?? '') ? 1 : 0);
    if (!/^(limit|\))$/.test(tokens[last + 1]?.word ?? ')')) continue;
    const at = tokens[last]?.end;
    result = `${result.slice(0, at)}, ${sql.slice(tokens[first]?.at, end)}${result.slice(at)}`;
  }
  return result;
}

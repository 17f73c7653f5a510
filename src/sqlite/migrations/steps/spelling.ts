// Reduces SQL to what a formatter does not change: comments, space and the quotes around names do not count.
import { piecesOf, statementsOf } from '../../rules/sql-text.ts';

/** Returns the tokens of a text. Only strings keep their case and their quotes. */
export function wordsOf(sql: string): string[] {
  return spell(sql, (token) => unquoted(token).toLowerCase());
}

/**
 * Like `wordsOf`, but only a bare word in capitals loses its case. The case of a column's name shows in every result, and a
 * default in double quotes is a string.
 */
export function casedWordsOf(sql: string): string[] {
  return spell(sql, (token) => (/^[A-Z\d_]+$/.test(token) ? token.toLowerCase() : unquoted(token)));
}

/** Whether two scripts have the same statements, once these are reduced to words. */
export function areSpelledAlike(one: string, other: string, wordsIn = casedWordsOf): boolean {
  const keyOf = (sql: string): string =>
    JSON.stringify(Array.from(statementsOf(sql), ({ text }) => wordsIn(text)));
  return keyOf(one) === keyOf(other);
}

function spell(sql: string, plain: (token: string) => string): string[] {
  const words: string[] = [];
  // Version control changes line ends, also inside a string.
  for (const { source, isSpace } of piecesOf(sql.replace(/\r\n?/g, '\n')))
    if (!isSpace) words.push(source[0] === "'" ? source : plain(source));
  return words;
}

function unquoted(token: string): string {
  return /^["`[]/.test(token) ? token.slice(1, -1) : token;
}

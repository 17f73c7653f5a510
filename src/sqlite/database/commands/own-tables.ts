// Finds the statements that would reach Kontiki's own tables. It works on the text, because `better-sqlite3` has no authorizer. A name has
// no escapes, so a statement must spell it out. No view, trigger or virtual table can stand in for it, because the rules of
// commands refuse these names anywhere in a change of the schema.
import { endOfPiece, kindOfPiece } from '../../rules/sql-pieces.ts';

/** These hold the sessions of all callers with their latest results, and the tickets of the write lock. Some drivers show the file's pages. */
const UNREADABLE = /^(kontiki_(records|lock)|sqlite_dbpage)$/;
/** The rules of commands miss a name in single quotes after `WITH ... VALUES`. They cannot change, because old entries replay by them. */
const UNWRITABLE = /^(kontiki_\w+|sqlite_dbpage)$/;
const ANY_NAME = /kontiki_|sqlite_dbpage/i;

/** The use of a table that is named next. In a `source`, it may also follow an opening parenthesis. */
type Place = 'source' | 'operand' | 'target' | null;

const PLACE_AFTER: ReadonlyMap<string, Place> = new Map([
  ['from', 'source'],
  ['join', 'source'],
  ['in', 'operand'],
  ...['into', 'update', 'abort', 'fail', 'ignore', 'replace', 'rollback'].map(
    (word) => [word, 'target'] as const,
  ),
]);

/**
 * Returns the first of Kontiki's tables that the SQL reads or changes although a named caller may not, or null. SQLite accepts
 * a string in place of a name, so only its place tells a table from a value or from the argument of a pragma.
 */
export function forbiddenTableIn(sql: string): string | null {
  if (!ANY_NAME.test(sql)) return null;
  const places = new TablePlaces();
  for (let at = 0; at < sql.length;) {
    const [start, end] = [at, endOfPiece(sql, at)];
    at = end;
    const kind = kindOfPiece(sql, start, end);
    if (kind === 'space') continue;
    const piece = sql.slice(start, end).toLowerCase();
    const name = kind === 'quoted' || kind === 'string' ? piece.slice(1, -1) : piece;
    if (places.next !== null && (places.next === 'target' ? UNWRITABLE : UNREADABLE).test(name)) return name;
    places.pass(piece);
  }
  return null;
}

/** Follows SQL just far enough to know where a table can stand. It keeps no tokens, because a script can be large. */
class TablePlaces {
  next: Place = null;
  /** The place of the previous token, which is the name of a schema if a dot follows. */
  #previous: Place = null;
  #depth = 0;
  /** The depths of parentheses at which a comma can continue a list of tables, in ascending order. */
  readonly #lists: number[] = [];

  /** @param token - In lower case, with its quotes. */
  pass(token: string): void {
    const place = this.next;
    this.next = this.#placeAfter(token);
    this.#previous = place;
    if (token === '(') this.#depth += 1;
    const isInList = this.#lists.at(-1) === this.#depth;
    if (this.next === 'source' && !isInList) this.#lists.push(this.#depth);
    if (isInList && /^(\)|;|select|values)$/.test(token)) this.#lists.pop();
    if (token === ')') this.#depth -= 1;
  }

  #placeAfter(token: string): Place {
    if (token === '.') return this.#previous;
    if (token === '(') return this.next === 'source' ? 'source' : null;
    if (token === ',') return this.#lists.at(-1) === this.#depth ? 'source' : null;
    return PLACE_AFTER.get(token) ?? null;
  }
}

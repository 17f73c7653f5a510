import { endOfPiece, kindOfPiece } from './sql-pieces.ts';

/** A token of SQL text. Spaces and comments are not tokens. */
export interface Token {
  readonly kind: 'word' | 'quoted' | 'string' | 'symbol';
  /** The token in lower case, without its quotes. */
  readonly text: string;
}

export interface ParsedStatement {
  /** The statement as it was written. */
  readonly text: string;
  /** The offset of its first token in the script. */
  readonly start: number;
  /** The statement with every parameter written as `?`, because the drivers bind the other forms differently. */
  readonly sql: string;
  readonly tokens: readonly Token[];
  /** For each `?` in `sql`, the position (from 0) or the name of the value to bind. */
  readonly parameters: readonly (number | string)[];
}

/** Returns the text that replaces a parameter, given as it was written and with its position in the statement. */
export type Placeholder = (written: string) => string;

const plainMark: Placeholder = () => '?';

/** Splits SQL text into its statements on demand, so that a long script needs little memory. It checks no grammar. */
export function* statementsOf(
  text: string,
  placeholder: Placeholder = plainMark,
): Generator<ParsedStatement> {
  for (let at = 0; at < text.length;) {
    const statement = statementAt(text, at, placeholder);
    if (statement.tokens.length > 0) yield statement;
    at = statement.start + statement.text.length + 1;
  }
}

/** Reads from an offset up to the semicolon that ends a statement. The statement may have no tokens. */
function statementAt(text: string, from: number, placeholder: Placeholder): ParsedStatement {
  const tokens: Token[] = [];
  const parameters: (number | string)[] = [];
  let positions = 0;
  let at = from;
  let start = from;
  // `sql` holds the rewritten text from `start` to `copied`.
  let sql = '';
  let copied = from;
  while (at < text.length && (text[at] !== ';' || isInsideTrigger(tokens))) {
    const end = endOfPiece(text, at);
    const kind = kindOfPiece(text, at, end);
    if (kind === 'parameter') {
      const source = text.slice(at, end);
      const key = source === '?' ? positions : keyOf(source);
      if (typeof key === 'number') positions = Math.max(positions, key + 1);
      const replacement = placeholder(source);
      if (replacement !== source) {
        sql += text.slice(copied, at) + replacement;
        copied = end;
      }
      parameters.push(key);
      tokens.push(PARAMETER);
    } else if (kind !== 'space') tokens.push(tokenOf(kind, text, at, end));
    else if (tokens.length === 0) start = copied = end;
    at = end;
  }
  return { text: text.slice(start, at), start, sql: sql + text.slice(copied, at), tokens, parameters };
}

/** Returns the position of a parameter such as `?2`, or the name of one such as `:id`. */
function keyOf(parameter: string): number | string {
  return parameter[0] === '?' ? Number(parameter.slice(1)) - 1 : parameter.slice(1);
}

/** Calls `visit` for each token of one statement, in order, with its source text and position. */
export function visitTokens(text: string, visit: (source: string, at: number) => void): void {
  for (const { source, at, isSpace } of piecesOf(text)) if (!isSpace) visit(source, at);
}

/** Yields the comments that begin with two hyphens, and their offsets. */
export function* lineCommentsOf(text: string): Generator<{ readonly comment: string; readonly at: number }> {
  for (const { source, at } of piecesOf(text)) if (source.startsWith('--')) yield { comment: source, at };
}

export function hasStatements(text: string): boolean {
  return statementsOf(text).next().done !== true;
}

/** Returns the number, from 1, of the line that holds the character at an offset. */
export function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let at = text.indexOf('\n'); at >= 0 && at < offset; at = text.indexOf('\n', at + 1)) line += 1;
  return line;
}

/** Returns the beginning of a statement on one line, for a message. */
export function excerptOf(sql: string): string {
  const text = sql
    .slice(0, 10 * EXCERPT_LENGTH_MAX)
    .replace(/[\s\p{Cc}]+/gu, ' ')
    .trim();
  return text.length > EXCERPT_LENGTH_MAX ? `${text.slice(0, EXCERPT_LENGTH_MAX)}...` : text;
}

const EXCERPT_LENGTH_MAX = 200;

/** Yields the tokens, and the spaces and comments between them. */
export function* piecesOf(text: string): Generator<{ source: string; at: number; isSpace: boolean }> {
  for (let at = 0; at < text.length;) {
    const end = endOfPiece(text, at);
    yield { source: text.slice(at, end), at, isSpace: kindOfPiece(text, at, end) === 'space' };
    at = end;
  }
}

/** Returns true if the token is the given keyword, which must be in lower case. */
export function isWord(token: Token | undefined, word: string): boolean {
  return token?.kind === 'word' && token.text === word;
}

export function isSymbol(token: Token | undefined, symbol: string): boolean {
  return token?.kind === 'symbol' && token.text === symbol;
}

const PARAMETER: Token = { kind: 'symbol', text: '?' };

/** Words and symbols of one ASCII character are shared, because a large statement has millions of them. */
const sharedTokens: (Token | undefined)[] = Array.from({ length: 0x80 });

function tokenOf(kind: Token['kind'], text: string, start: number, end: number): Token {
  const code = text.charCodeAt(start);
  const isQuoted = kind === 'string' || kind === 'quoted';
  const isShared = end - start === 1 && code < sharedTokens.length && !isQuoted;
  const shared = isShared ? sharedTokens[code] : undefined;
  if (shared !== undefined) return shared;
  const lower = text.slice(start, end).toLowerCase();
  const token = { kind, text: isQuoted ? lower.slice(1, -1) : lower };
  if (isShared) sharedTokens[code] = token;
  return token;
}

/** The body of a trigger contains semicolons, and ends with `; END`. */
function isInsideTrigger(tokens: readonly Token[]): boolean {
  const isTemporary = isWord(tokens[1], 'temp') || isWord(tokens[1], 'temporary');
  if (!isWord(tokens[0], 'create') || !isWord(tokens[isTemporary ? 2 : 1], 'trigger')) return false;
  return !(isWord(tokens.at(-1), 'end') && isSymbol(tokens.at(-2), ';'));
}

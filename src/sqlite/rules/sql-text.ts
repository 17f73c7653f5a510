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
export type Placeholder = (written: string, position: number) => string;

/**
 * Follows SQLite's tokenizer. An unterminated quote or comment reaches to the end of the text. A quote that doubling
 * can escape is left to `endOfQuote`, because a pattern for it overflows the stack at a few million escapes.
 */
const TOKEN = new RegExp(
  [
    /(?<space>[ \t\n\v\f\r\ufeff]+|--[^\n]*|\/\*[\s\S]*?(?:\*\/|$))/,
    /(?<quote>['"`])/,
    /(?<bracketed>\[[^\]]*\]?)/,
    /(?<parameter>\?\d*|[:@$#][\w$\u0080-\uffff]+)/,
    /(?<word>[\w\u0080-\uffff][\w$\u0080-\uffff]*)/,
    /[\s\S]/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'y',
);

/** Splits SQL text into its statements on demand, so that a long script needs little memory. It checks no grammar. */
export function* statementsOf(
  text: string,
  placeholder: Placeholder = () => '?',
): Generator<ParsedStatement> {
  for (let at = 0; at < text.length; ) {
    const tokens: Token[] = [];
    const parameters: (number | string)[] = [];
    let positions = 0;
    let start = at;
    // `sql` holds the rewritten text from `start` to `copied`.
    let sql = '';
    let copied = at;
    while (at < text.length && (text[at] !== ';' || isInsideTrigger(tokens))) {
      TOKEN.lastIndex = at;
      const { 0: match, groups = {} } = TOKEN.exec(text) as RegExpExecArray;
      const source = groups.quote === undefined ? match : text.slice(at, endOfQuote(text, at));
      if (groups.parameter !== undefined) {
        const key =
          source === '?' ? positions : source[0] === '?' ? Number(source.slice(1)) - 1 : source.slice(1);
        if (typeof key === 'number') positions = Math.max(positions, key + 1);
        sql += text.slice(copied, at) + placeholder(source, parameters.length);
        copied = at + source.length;
        parameters.push(key);
        tokens.push(PARAMETER);
      } else if (groups.space === undefined) tokens.push(tokenOf(source.toLowerCase(), groups));
      at += source.length;
      if (tokens.length === 0) start = copied = at;
    }
    if (tokens.length > 0)
      yield { text: text.slice(start, at), start, sql: sql + text.slice(copied, at), tokens, parameters };
    at += 1;
  }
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
  for (let at = 0; at < text.length; ) {
    TOKEN.lastIndex = at;
    const { 0: match, groups = {} } = TOKEN.exec(text) as RegExpExecArray;
    const source = groups.quote === undefined ? match : text.slice(at, endOfQuote(text, at));
    yield { source, at, isSpace: groups.space !== undefined };
    at += source.length;
  }
}

/** Returns true if the token is the given keyword, which must be in lower case. */
export function isWord(token: Token | undefined, word: string): boolean {
  return token?.kind === 'word' && token.text === word;
}

export function isSymbol(token: Token | undefined, symbol: string): boolean {
  return token?.kind === 'symbol' && token.text === symbol;
}

function endOfQuote(text: string, start: number): number {
  const quote = text[start] as string;
  let at = text.indexOf(quote, start + 1);
  while (at >= 0 && text[at + 1] === quote) at = text.indexOf(quote, at + 2);
  return at < 0 ? text.length : at + 1;
}

const PARAMETER: Token = { kind: 'symbol', text: '?' };

/** Words and symbols of one character are shared, because a large statement has millions of them. */
const sharedTokens = new Map<string, Token>();

function tokenOf(text: string, groups: Record<string, string | undefined>): Token {
  if (groups.quote !== undefined || groups.bracketed !== undefined)
    return { kind: groups.quote === "'" ? 'string' : 'quoted', text: text.slice(1, -1) };
  const token = sharedTokens.get(text) ?? { kind: groups.word === undefined ? 'symbol' : 'word', text };
  if (text.length === 1) sharedTokens.set(text, token);
  return token;
}

/** The body of a trigger contains semicolons, and ends with `; END`. */
function isInsideTrigger(tokens: readonly Token[]): boolean {
  const isTemporary = isWord(tokens[1], 'temp') || isWord(tokens[1], 'temporary');
  if (!isWord(tokens[0], 'create') || !isWord(tokens[isTemporary ? 2 : 1], 'trigger')) return false;
  return !(isWord(tokens.at(-1), 'end') && isSymbol(tokens.at(-2), ';'));
}

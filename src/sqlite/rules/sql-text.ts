/** A token of SQL text. Spaces and comments are not tokens. */
export interface Token {
  readonly kind: 'word' | 'quoted' | 'string' | 'symbol';
  /** The token in lower case, without its quotes. */
  readonly text: string;
}

export interface ParsedStatement {
  /** The statement as it was written. */
  readonly text: string;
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
      yield { text: text.slice(start, at), sql: sql + text.slice(copied, at), tokens, parameters };
    at += 1;
  }
}

/** Calls `visit` for each token of one statement, in order, with its source text and position. */
export function visitTokens(text: string, visit: (source: string, at: number) => void): void {
  for (let at = 0; at < text.length; ) {
    TOKEN.lastIndex = at;
    const { 0: match, groups = {} } = TOKEN.exec(text) as RegExpExecArray;
    const source = groups.quote === undefined ? match : text.slice(at, endOfQuote(text, at));
    if (groups.space === undefined) visit(source, at);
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

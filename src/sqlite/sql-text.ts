/** A token of SQL text. Spaces and comments are not tokens. */
export interface Token {
  readonly kind: 'word' | 'quoted' | 'string' | 'symbol';
  /** The token in lower case, without its quotes. */
  readonly text: string;
}

export interface ParsedStatement {
  /** The statement with every parameter written as `?`, because the drivers bind the other forms differently. */
  readonly sql: string;
  readonly tokens: readonly Token[];
  /** For each `?` in `sql`, the position (from 0) or the name of the value to bind. */
  readonly parameters: readonly (number | string)[];
}

/** Follows SQLite's tokenizer. An unterminated quote or comment reaches to the end of the text. */
const TOKEN = new RegExp(
  [
    /(?<space>[ \t\n\v\f\r\ufeff]+|--[^\n]*|\/\*[\s\S]*?(?:\*\/|$))/,
    /(?<string>'[^']*(?:''[^']*)*'?)/,
    /(?<quoted>"[^"]*(?:""[^"]*)*"?|`[^`]*(?:``[^`]*)*`?|\[[^\]]*\]?)/,
    /(?<parameter>\?\d*|[:@$#][\w$\u0080-\uffff]+)/,
    /(?<word>[\w\u0080-\uffff][\w$\u0080-\uffff]*)/,
    /[\s\S]/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'g',
);

/** Splits SQL text into its statements. It does not check their grammar. */
export function parseSql(text: string): ParsedStatement[] {
  const statements: ParsedStatement[] = [];
  let sql = '';
  let tokens: Token[] = [];
  let parameters: (number | string)[] = [];
  let positions = 0;
  for (const { 0: source, groups = {} } of text.matchAll(TOKEN)) {
    if (source === ';' && !isInsideTrigger(tokens)) {
      if (tokens.length > 0) statements.push({ sql, tokens, parameters });
      [sql, tokens, parameters, positions] = ['', [], [], 0];
    } else if (groups.space !== undefined) {
      if (tokens.length > 0) sql += source;
    } else if (groups.parameter !== undefined) {
      const key =
        source === '?' ? positions : source[0] === '?' ? Number(source.slice(1)) - 1 : source.slice(1);
      if (typeof key === 'number') positions = Math.max(positions, key + 1);
      parameters.push(key);
      tokens.push({ kind: 'symbol', text: '?' });
      sql += '?';
    } else {
      tokens.push(tokenOf(source.toLowerCase(), groups));
      sql += source;
    }
  }
  if (tokens.length > 0) statements.push({ sql, tokens, parameters });
  return statements;
}

/** Returns true if the token is the given keyword, which must be in lower case. */
export function isWord(token: Token | undefined, word: string): boolean {
  return token?.kind === 'word' && token.text === word;
}

export function isSymbol(token: Token | undefined, symbol: string): boolean {
  return token?.kind === 'symbol' && token.text === symbol;
}

function tokenOf(text: string, groups: Record<string, string | undefined>): Token {
  if (groups.string !== undefined) return { kind: 'string', text: text.slice(1, -1) };
  if (groups.quoted !== undefined) return { kind: 'quoted', text: text.slice(1, -1) };
  return { kind: groups.word === undefined ? 'symbol' : 'word', text };
}

/** The body of a trigger contains semicolons, and ends with `; END`. */
function isInsideTrigger(tokens: readonly Token[]): boolean {
  if (!isWord(tokens[0], 'create') || !isWord(tokens[1], 'trigger')) return false;
  return !(isWord(tokens.at(-1), 'end') && isSymbol(tokens.at(-2), ';'));
}

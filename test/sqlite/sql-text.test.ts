import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { piecesOf, statementsOf, type Token } from '../../src/sqlite/rules/sql-text.ts';

/** The pieces as every release has split them. Old entries replay under these rules. */
const PIECE = new RegExp(
  [
    /(?<space>[ \t\n\v\f\r\ufeff]+|--[^\n]*|\/\*[\s\S]*?(?:\*\/|$))/,
    /(?<string>'(?:''|[^'])*'?)/,
    /(?<quoted>"(?:""|[^"])*"?|`(?:``|[^`])*`?|\[[^\]]*\]?)/,
    /(?<parameter>\?\d*|[:@$#][\w$\u0080-\uffff]+)/,
    /(?<word>[\w\u0080-\uffff][\w$\u0080-\uffff]*)/,
    /(?<symbol>[\s\S])/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gy',
);

function tokensOf({ 0: source, groups = {} }: RegExpMatchArray): Token[] {
  const kind = Object.keys(groups).find((name) => groups[name] !== undefined);
  const text = source.toLowerCase();
  if (kind === 'space') return [];
  if (kind === 'parameter') return [{ kind: 'symbol', text: '?' }];
  if (kind === 'string' || kind === 'quoted') return [{ kind, text: text.slice(1, -1) }];
  return [{ kind: kind as Token['kind'], text }];
}

/** Quotes, comments and parameters, letters whose lower case is unusual, and halves of a surrogate pair. */
const ODD = [...'\'"`[]?:@$#-/*\n ;1aZ_\ufeff\u00a0\u0130\u212a\u03a3', '\ud83d', '\ude00', '--', '/*', '*/'];
const texts = fc.string({
  unit: fc.oneof(
    fc.constantFrom(...ODD),
    fc.constantFrom(...ODD),
    fc.string({ unit: 'binary-ascii', maxLength: 1 }),
  ),
  maxLength: 30,
  size: 'max',
});

it('splits every text into the pieces and tokens of the earlier releases', async () => {
  const property = fc.property(texts, (text) => {
    const matches = [...text.matchAll(PIECE)];
    expect([...piecesOf(text)]).toEqual(
      matches.map(({ 0: source, index, groups }) => ({
        source,
        at: index,
        isSpace: groups?.space !== undefined,
      })),
    );
    expect([...statementsOf(text)].flatMap(({ tokens }) => tokens)).toEqual(
      matches.filter(([source]) => source !== ';').flatMap(tokensOf),
    );
  });
  await fc.assert(property, { numRuns: 3000 });
});

it('numbers the parameters of each statement, and writes them as question marks', () => {
  const statements = [...statementsOf(' ; /**/ SELECT ?, :a, ?5, ? ;; SELECT ? -- ;')];
  expect(statements).toMatchObject([
    { start: 8, text: 'SELECT ?, :a, ?5, ? ', sql: 'SELECT ?, ?, ?, ? ', parameters: [0, 'a', 4, 5] },
    { start: 31, text: 'SELECT ? -- ;', sql: 'SELECT ? -- ;', parameters: [0] },
  ]);
});

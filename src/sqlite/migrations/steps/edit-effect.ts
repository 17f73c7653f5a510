// With a journal, the new text of an applied step never runs, not even on a new member. An edit therefore does harm only if the files
// now promise another database than the one that exists. To find out, both histories run in a database in memory.
import type { Connect } from '../../base/driver.ts';
import { isSymbol, isWord, statementsOf, type Token } from '../../rules/sql-text.ts';
import { isIgnored, kindOf, outerWordsOf } from '../../rules/statement-rules.ts';
import { type Description, ScratchDatabase } from './scratch-database.ts';
import { areSpelledAlike, wordsOf } from './spelling.ts';

export interface History {
  /** The texts of the applied steps. That of a function is null. */
  readonly ran: readonly unknown[];
  /** The positions of the applied steps whose files are gone. Each was either deleted, or squashed into the edited step. */
  readonly missing: readonly number[];
}

/** The effect is `unknown` if the applied steps do not run in an empty database, as when one is a function or a command made its table. */
export type EditEffect = 'none' | 'unknown' | { readonly changes: string };

/** The steps from `from` to `to`, of which the new text may stand for the edited one and for the missing ones. */
interface Span {
  readonly from: number;
  readonly to: number;
  readonly replaced: readonly unknown[];
  /** The steps that the files now have in the span. */
  readonly promised: readonly unknown[];
}

type Schema = Record<'plain' | 'withLayout', Description>;

const ROWS = 'rows';

/** @param at - The position of the edited step among the applied ones. */
export function effectOfEdit(connect: Connect, history: History, at: number, text: unknown): EditEffect {
  if (typeof text !== 'string') return 'unknown';
  const { ran, missing } = history;
  // A file that was merged late ran after files that follow it in the folder, so a squash can also replace later steps.
  const ends = describeEnds(connect, ran, [at, ...missing.filter((one) => one > at)]);
  if (ends.size === 0) return areSpelledAlike(String(ran[at]), text, wordsOf) ? 'none' : 'unknown';
  using scratch = new ScratchDatabase(connect, false);
  let changes: string | undefined;
  for (const from of startsOf(history, at, text, scratch))
    for (const [to, expected] of ends) {
      const span = spanOf(history, at, text, { from, to });
      const difference = differenceIn(span, expected, { scratch, connect, ran });
      if (difference === null) return 'none';
      changes ??= difference;
    }
  return { changes: changes ?? 'the schema' };
}

/**
 * Yields each step at which the new text may begin, once `scratch` has had the steps before it. The missing ones among those then count
 * as deleted. One does not if the text has a new `CREATE ... IF NOT EXISTS` for something that it made, because that would hide any change.
 */
function* startsOf(
  { ran, missing }: History,
  at: number,
  text: string,
  scratch: ScratchDatabase,
): Generator<number> {
  const isOptional = (tokens: readonly Token[]): boolean => nameIfAbsent(tokens) !== undefined;
  const known = new Set(statementsIn(ran.slice(0, at + 1), isOptional).map(({ key }) => key));
  const names = statementsIn([text], isOptional).flatMap(({ key, tokens }) =>
    known.has(key) ? [] : nameIfAbsent(tokens),
  );
  let absent: typeof names | undefined;
  let built = 0;
  for (const from of [...missing.filter((one) => one < at), at]) {
    scratch.run(ran.slice(built, from));
    built = from;
    const existing = scratch.names();
    absent ??= names.filter((name) => !existing.has(name));
    if (!absent.some((name) => existing.has(name))) yield from;
  }
}

function nameIfAbsent(tokens: readonly Token[]): string | undefined {
  const at = tokens.slice(0, 6).findIndex((token) => isWord(token, 'exists'));
  if (at < 0 || !isWord(tokens[0], 'create')) return undefined;
  return tokens[isSymbol(tokens[at + 2], '.') ? at + 3 : at + 1]?.text;
}

/**
 * Returns what the files change about a span, null if they change nothing, or undefined if they do not run there.
 *
 * @param scratch - Has had the steps before the span.
 */
function differenceIn(
  span: Span,
  expected: Schema,
  { scratch, connect, ran }: { scratch: ScratchDatabase; connect: Connect; ran: History['ran'] },
): string | null | undefined {
  const { replaced, promised } = span;
  const isSquash = replaced.length > 1;
  const found = scratch.attempt(() => scratch.run(promised) && scratch.describe(!isSquash));
  if (found === false) return undefined;
  // A generator orders the columns of a squash as its model does, and may write a unique index as a constraint.
  return isSquash
    ? (firstDifference(expected.plain, found) ?? rowsOfSquash(connect, ran, span))
    : (firstDifference(expected.withLayout, found) ?? rowsOfEdit(replaced[0], promised[0]));
}

/** Describes the schema after each of these applied steps, as far as the steps run. */
function describeEnds(
  connect: Connect,
  ran: History['ran'],
  positions: readonly number[],
): Map<number, Schema> {
  using scratch = new ScratchDatabase(connect, false);
  const ends = new Map<number, Schema>();
  let built = 0;
  for (const to of positions) {
    if (!scratch.run(ran.slice(built, to + 1))) break;
    built = to + 1;
    ends.set(to, { plain: scratch.describe(false), withLayout: scratch.describe(true) });
  }
  return ends;
}

function spanOf(
  { ran, missing }: History,
  at: number,
  text: string,
  bounds: Pick<Span, 'from' | 'to'>,
): Span {
  const gone = new Set([at, ...missing]);
  const steps = ran.slice(bounds.from, bounds.to + 1);
  const isGone = (_: unknown, offset: number): boolean => gone.has(bounds.from + offset);
  const kept = steps.filter((step, offset) => !isGone(step, offset));
  return { ...bounds, replaced: steps.filter(isGone), promised: [text, ...kept] };
}

function firstDifference(one: Description, other: Description): string | null {
  return [...one.keys(), ...other.keys()].find((name) => one.get(name) !== other.get(name)) ?? null;
}

/** An empty database cannot show what a step does to existing rows, so the statements that can change those must stay as they are. */
function rowsOfEdit(before: unknown, after: unknown): string | null {
  const changesRows = (tokens: readonly Token[]): boolean =>
    kindOf(tokens) === 'write' ||
    /^(alter|drop table|create( temp\w*)? table\b.* as)\b/.test(outerWordsOf(tokens).join(' '));
  const keysIn = (sql: unknown): string =>
    JSON.stringify(statementsIn([sql], changesRows).map(({ key }) => key));
  return keysIn(before) === keysIn(after) ? null : ROWS;
}

/** A squash may omit writes, which have done their work. A write that never ran must only insert the same initial rows in another way. */
function rowsOfSquash(
  connect: Connect,
  ran: History['ran'],
  { from, to, replaced, promised }: Span,
): string | null {
  const isWrite = (tokens: readonly Token[]): boolean =>
    kindOf(tokens) === 'write' && !tokens.some(({ text }) => text === 'sqlite_sequence');
  const known = new Set(statementsIn(replaced, isWrite).map(({ key }) => key));
  const added = statementsIn(promised.slice(0, 1), isWrite).filter(({ key }) => !known.has(key));
  if (added.length === 0) return null;
  if (!added.every(({ tokens }) => outerWordsOf(tokens).includes('values'))) return ROWS;
  const [before, after] = [ran.slice(0, to + 1), [...ran.slice(0, from), ...promised]].map((steps) => {
    using scratch = new ScratchDatabase(connect, true);
    return scratch.run(steps) && scratch.describe(false);
  });
  return before && after && firstDifference(before, after) === null ? null : ROWS;
}

function statementsIn(
  steps: readonly unknown[],
  isWanted: (tokens: readonly Token[]) => boolean,
): { readonly key: string; readonly tokens: readonly Token[] }[] {
  return steps.flatMap((step) =>
    statementsOf(String(step))
      .filter(({ tokens }) => !isIgnored(tokens) && isWanted(tokens))
      .map(({ text, tokens }) => ({ key: JSON.stringify(withoutOptionalWords(wordsOf(text))), tokens }))
      .toArray(),
  );
}

/** Neither the `IF EXISTS` of `DROP TABLE` nor the `COLUMN` of `ALTER TABLE` changes what a statement does to rows. */
function withoutOptionalWords(words: readonly string[]): readonly string[] {
  if (words.slice(0, 4).join(' ') === 'drop table if exists') return words.toSpliced(2, 2);
  const at = words[3] === '.' ? 6 : 4;
  return words[0] === 'alter' && words[at] === 'column' ? words.toSpliced(at, 1) : words;
}

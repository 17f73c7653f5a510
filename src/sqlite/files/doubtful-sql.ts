// Finds SQL that would run, but probably not as its author means it. Reading it differently would change the hashes of
// applied migrations, and would be a guess. So it is held back until the author has corrected or confirmed it.
import { codePointOf } from '../../platform/printable.ts';
import {
  hasStatements,
  isWord,
  lineAt,
  type ParsedStatement,
  piecesOf,
  statementsOf,
} from '../rules/sql-text.ts';
import { insideStatements } from './sql-file.ts';

const CONFIRMATION = /^\uFEFF?[ \t]*-- kontiki: run (.+) as written[ \t]*(?:\r?\n|$)/gm;
const UNNAMED = 'this step';

/** The confirmation has the file's name, so that it does not carry over to a copy. */
export function isConfirmed(name: string | null, sql: unknown): boolean {
  return (
    typeof sql === 'string' &&
    [...sql.matchAll(CONFIRMATION)].some(([, named]) => named === (name ?? UNNAMED))
  );
}

export function withoutConfirmation(sql: string): string {
  return sql.replace(CONFIRMATION, '');
}

export function howToConfirm(name: string | null): string {
  return `begin it with the line "-- kontiki: run ${name ?? UNNAMED} as written"`;
}

/** Returns why a text must not run yet, worded to follow its name, or null. */
export function doubtAboutSql(name: string | null, sql: string): string | null {
  const doubt = undoSectionIn(sql) ?? strayCharacterIn(sql);
  return doubt === null || isConfirmed(name, sql)
    ? null
    : `${doubt}. If it is right as it is, ${howToConfirm(name)}`;
}

const UNDO = 'downs?|downgrade|roll ?back|undo|revert|reverse';
const FILLER =
  'migrate|migrations?|script|section|sql|steps?|instructions|commands?|plan|statements?|changes?|begin|start|goose|to|the|this|for|of|below';
const MAY_HAVE_UNDO = new RegExp(`${UNDO}|drop below`, 'i');
/** Matches the words of a heading. A sentence that merely mentions a rollback is not one. */
const UNDO_HEADING = new RegExp(
  `^((${FILLER}) )*(${UNDO})( (${FILLER}|${UNDO}))*$|^create above drop below$`,
  'i',
);

function undoSectionIn(sql: string): string | null {
  if (!MAY_HAVE_UNDO.test(sql)) return null;
  const headings: { readonly at: number }[] = [];
  for (const { source, at } of piecesOf(sql)) {
    if (isUndoHeading(source) && sql.slice(sql.lastIndexOf('\n', at) + 1, at).trim() === '')
      headings.push({ at });
  }
  const inner = insideStatements(sql, headings);
  const created = headings.length === 0 ? new Map<string, number>() : creationsIn(sql);
  const beginsSection = ({ at }: { readonly at: number }, end?: number): boolean => {
    const [next] = statementsOf(sql.slice(at));
    // A comment above a ROLLBACK only describes that statement.
    if (next === undefined || isWord(next.tokens[0], 'rollback')) return false;
    const comments = sql.slice(at, at + next.start);
    const isMadeAbove = (name: string): boolean => (created.get(name) ?? at) < at;
    // A word such as "irreversible" can also warn of a live undo, which may restore rows before it drops anything.
    // Its rebuild of a table removes a column with the table.
    const hasPartMadeAbove = (name: string): boolean =>
      [...created].some(([made, start]) => start < at && made.startsWith(`${name}.`));
    if (deniesUndo(comments))
      return removalsIn(sql.slice(at, end)).some((name) => isMadeAbove(name) || hasPartMadeAbove(name));
    // An undo can be commented out only in part. Its rest then drops something that the step has made.
    if (holdsUndo(comments)) return dropsIn(sql.slice(at, end), mayPrecedeDrop).some(isMadeAbove);
    return hasStatements(sql.slice(0, at));
  };
  const heading = headings.find((one, at) => !inner.has(one) && beginsSection(one, headings[at + 1]?.at));
  if (heading === undefined || onlyAdds(sql)) return null;
  return `seems to undo itself from line ${lineAt(sql, heading.at)} on, and that section would run too: delete it`;
}

/** A remark may follow a heading, in brackets, after a colon or on further lines. A file's name does not count either. */
function isUndoHeading(piece: string): boolean {
  if (!/^(--|\/\*)/.test(piece)) return false;
  const line = /\p{L}.*/u.exec(piece.slice(0, 500))?.[0].replace(/\(.*\)|\S*\d\S*/g, '') ?? '';
  const [title = '', remark = ''] = line.split(/:| - /);
  // Such a line holds the whole undo, so whatever follows belongs to the step, even the drop of a scratch table.
  if (/^\s*(DROP|DELETE|ALTER|UPDATE) |;\s*$/.test(remark)) return false;
  return [line, title].some((text) => UNDO_HEADING.test(text.match(/\p{L}+/gu)?.join(' ') ?? ''));
}

const NAME = /(?:"[^"]+"|`[^`]+`|\[[^\]]+\]|[\w.])+/.source;
/** Matches the beginning of a statement at that of a line. A caption such as "DROP TABLES" lacks its grammar. */
const STATEMENT = new RegExp(
  `^(${[
    `drop (table|index|view|trigger) (if exists )?${NAME}[\\t\\x20]*(;|$)`,
    `delete from ${NAME}([\\t\\x20]*(;|$)| where\\b)`,
    `alter table ${NAME} (add|drop|rename)\\b`,
    `update ${NAME} set\\b`,
    `create (unique |virtual )?(table|index|view|trigger) (if not exists )?${NAME}(\\s*\\(| (on|as|using|before|after|instead)\\b)`,
    `insert (or \\w+ )?into ${NAME}(\\s*\\(| (values|select)\\b)`,
  ]
    .join('|')
    .replaceAll(' ', '\\s+')})`,
  'gim',
);
const THE_STEP = 'this (step|migration|change)';
/** Each phrase is about the undo as a whole. One such as "backup not required" or "not needed in production" can precede a real undo. */
const NO_UNDO = new RegExp(
  `^(${[
    '(none|nothing|no|n/?a|impossible|irreversible|unnecessary|unsupported)( *([.,;!)(–—-]|$)| (to|needed|required)\\b)',
    `((${THE_STEP}|this|it|(an? )?(${UNDO})) (is )?)?(not|no rollback) ` +
      '(possible|supported|available|applicable|reversible|(needed|required|necessary)(?! (in|on|if|unless|until|when)\\b))\\b',
    `(${THE_STEP} )?can(not|.t) be (undone|rolled back|reverted|reversed)`,
    'restore (the database )?(from )?((the|a) )?(\\w+ )?backup\\b(?! (table|column))',
  ].join('|')})`,
  'i',
);

function partsOf(comments: string, separator: RegExp): string[] {
  return comments
    .split(separator)
    .map((text) => text.replace(/^[-/*\s]+|[*/\s]+$/g, ''))
    .filter((text) => /\p{L}/u.test(text));
}

/** Returns whether the comments from a heading to the next statement say that there is no undo. The first part is the title. */
function deniesUndo(comments: string): boolean {
  return NO_UNDO.test(partsOf(comments, /\n|:| - |\(/)[1] ?? '');
}

/**
 * Returns whether those comments hold the undo themselves. The statements that follow then still belong to the step. A wrong
 * yes runs the undo, whereas a wrong no only asks for a confirmation.
 */
function holdsUndo(comments: string): boolean {
  const text = partsOf(comments, /\n|:| - /).join('\n');
  // Capitals or a semicolon distinguish a statement from a sentence such as "Drop table users".
  return [...text.matchAll(STATEMENT)].some(({ index }) => /^[A-Z]{2}|^.*;/.test(text.slice(index)));
}

/** Maps each table, index, view, trigger and column that the text creates or adds, under each of its names, to the offset of its first such statement. */
function creationsIn(sql: string): Map<string, number> {
  const created = new Map<string, number>();
  for (const statement of statementsOf(sql)) {
    const name = objectOf(statement, 'create', 'add');
    if (name !== null && !created.has(name)) created.set(name, statement.start);
    // A rebuild creates a table or a column under a temporary name.
    const [from, to] = renameIn(statement) ?? ['', ''];
    if (created.has(from) && !created.has(to)) created.set(to, statement.start);
  }
  return created;
}

/** Returns the old and the new name of the table or the column that a statement renames. */
function renameIn({ tokens }: ParsedStatement): readonly [string, string] | null {
  const words = tokens.map(({ text }) => text).filter((text) => !BEFORE_NAME.test(text));
  const [verb, table = '', action, ...rest] = words;
  if (verb !== 'alter' || action !== 'rename') return null;
  return rest[0] === 'to' ? [table, rest[1] ?? ''] : [`${table}.${rest[0]}`, `${table}.${rest[2]}`];
}

/** Returns the objects that a text drops, and the tables that it empties. */
function removalsIn(sql: string): string[] {
  const emptied = [...statementsOf(sql)].flatMap(({ tokens }) => {
    const [verb, , table, next = ';'] = tokens
      .map(({ text }) => text)
      .filter((text) => !BEFORE_NAME.test(text));
    return verb === 'delete' && table !== undefined && next === ';' ? table : [];
  });
  return [...dropsIn(sql, () => true), ...emptied];
}

/** Returns the objects that a text drops, up to its first other statement that is not skipped. */
function dropsIn(sql: string, isSkipped: (statement: ParsedStatement) => boolean): string[] {
  const dropped: string[] = [];
  for (const statement of statementsOf(sql)) {
    const name = objectOf(statement, 'drop', 'drop');
    if (name !== null) dropped.push(name);
    else if (!isSkipped(statement)) break;
  }
  return dropped;
}

/** The rest of an undo that is commented out in part would hardly begin with any other statement. */
function mayPrecedeDrop({ tokens }: ParsedStatement): boolean {
  return /^(delete|pragma|begin)$/.test(tokens[0]?.text ?? '');
}

/**
 * Returns the name of the object in a statement that begins with `verb`, or in an `ALTER TABLE` that has `columnVerb`.
 * A column's name includes its table, because a step that moves a column adds and drops the same name.
 */
function objectOf({ tokens }: ParsedStatement, verb: string, columnVerb: string): string | null {
  const nameAfter = (at: number): string | null =>
    tokens.slice(at + 1).find(({ text }) => !BEFORE_NAME.test(text))?.text ?? null;
  if (isWord(tokens[0], verb)) return nameAfter(0);
  const at = isWord(tokens[0], 'alter') ? tokens.findIndex((token) => isWord(token, columnVerb)) : -1;
  return at < 0 ? null : `${nameAfter(0)}.${nameAfter(at)}`;
}

const BEFORE_NAME = /^(unique|virtual|table|index|view|trigger|column|if|not|exists|main|\.)$/;

/** Of a statement and its opposite, at least one removes or changes something. */
function onlyAdds(sql: string): boolean {
  for (const { tokens } of statementsOf(sql)) {
    const has = (word: string): boolean => tokens.some((token) => isWord(token, word));
    if (
      !isWord(tokens[0], 'create') &&
      !(isWord(tokens[0], 'alter') && has('add')) &&
      ['drop', 'delete', 'update', 'replace', 'rename'].some(has)
    )
      return false;
  }
  return true;
}

/** Web pages and word processors put these in place of spaces and quotes. SQLite takes them for letters. */
const STRAY_CHARACTER =
  /[\u0085\u00a0\u00ad\u2000-\u200b\u200e\u200f\u2028-\u202f\u205f\u2060\u3000\ufeff‘’“”]/;

/** The output of `sqlite3 .dump` must keep the names of its database, however odd they are. */
const DUMP = /^(\/\* WARNING: .*\s+)?PRAGMA foreign_keys=OFF;\r?\nBEGIN TRANSACTION;/;

function strayCharacterIn(sql: string): string | null {
  if (DUMP.test(sql) || !STRAY_CHARACTER.test(sql)) return null;
  for (const { source, at, isSpace } of piecesOf(sql)) {
    const character = isSpace || /^['"`[]/.test(source) ? undefined : STRAY_CHARACTER.exec(source)?.[0];
    if (character === undefined) continue;
    const kind = /\p{P}/u.test(character) ? 'a typographic quote' : 'a non-breaking or invisible space';
    return `has ${kind} (${codePointOf(character)}) in line ${lineAt(sql, at)}, which SQLite takes for part of a name: use plain ones`;
  }
  return null;
}

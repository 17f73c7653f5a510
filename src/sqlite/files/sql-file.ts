// Reads the SQL files of `kontiki sql --file`, `kontiki sql-import` and migration folders.
import { NotUtf8, utf8Text } from '../../platform/bytes/utf8-text.ts';
import { hasStatements, lineAt, lineCommentsOf, statementsOf } from '../rules/sql-text.ts';

/** The SQL of a file, or the reason why it must not run. The reason is worded to follow the file's name. */
export type SqlText =
  | { readonly sql: string; readonly problem?: undefined; readonly isUnreadable?: undefined }
  /** `isUnreadable` is set if the problem lies in how the file was saved, and not in its SQL. */
  | { readonly sql?: undefined; readonly problem: string; readonly isUnreadable?: true };

/** Decodes UTF-8, and leaves out the sections that undo a migration. Every line keeps its number. */
export function parseSqlFile(bytes: Uint8Array): SqlText {
  let text: string;
  try {
    text = utf8Text(bytes);
  } catch (error) {
    if (error instanceof NotUtf8) return { problem: error.message, isUnreadable: true };
    throw error;
  }
  if (text.endsWith('\x1a'))
    return { problem: 'ends with the character Ctrl-Z (U+001A): delete it', isUnreadable: true };
  // Only a line feed ends a comment of SQLite, so the first comment would hide the rest of such a file.
  return upwardPartOf(terminateAtBreakpoints(text.includes('\n') ? text : text.replaceAll('\r', '\n')));
}

/** The comments with which dbmate, goose and sql-migrate begin a section. */
const TOOL_MARKER = /^--+\s*(?:migrate:\s*|\+goose\s+|\+migrate\s+)(up|down)\b/i;
/** Other tools use a comment that has nothing but the direction. */
const PLAIN_MARKER = /^--[-=\s]*(up|down)(?:\s+migration)?[-=:\s]*$/i;
const MAY_HAVE_MARKER = /--[-= \t]{0,80}(?:migrate:|\+goose|\+migrate|down)/i;

interface Marker {
  readonly at: number;
  readonly isUp: boolean;
}

/** Returns the text without its downward sections. */
export function upwardPartOf(text: string): SqlText {
  const markers = MAY_HAVE_MARKER.test(text) ? markersOf(text) : [];
  const [first] = markers;
  if (first === undefined || markers.every(({ isUp }) => isUp)) return { sql: text };
  if (!first.isUp && (!markers.some(({ isUp }) => isUp) || hasStatements(text.slice(0, first.at)))) {
    const line = lineAt(text, first.at);
    return {
      problem: `marks a "down" section in line ${line}, but no "up" section before it: mark that too, or reword the comment`,
    };
  }
  let sql = text.slice(0, first.at);
  const lastUp = markers.findLastIndex(({ isUp }) => isUp);
  for (const [position, { at, isUp }] of markers.slice(0, lastUp + 1).entries()) {
    const section = text.slice(at, markers[position + 1]?.at);
    // The last statement of a section needs no semicolon.
    sql += isUp ? section : `;${section.replace(/[^\n]+/g, '')}`;
  }
  return { sql };
}

function markersOf(text: string): Marker[] {
  const comments = [...lineCommentsOf(text)];
  const matching = (pattern: RegExp): Marker[] =>
    comments.flatMap(({ comment, at }) => {
      const direction = pattern.exec(comment)?.[1];
      const beginsLine = direction && text.slice(text.lastIndexOf('\n', at) + 1, at).trim() === '';
      return beginsLine ? { at, isUp: direction.toLowerCase() === 'up' } : [];
    });
  const ofTools = matching(TOOL_MARKER);
  if (ofTools.length > 0) return ofTools;
  // A section can end without a semicolon, but the first cannot begin inside a statement.
  const plain = matching(PLAIN_MARKER);
  const inner = insideStatements(text, plain);
  const first = plain.findIndex((marker) => !inner.has(marker));
  return first < 0 ? [] : plain.slice(first);
}

const BREAKPOINT = '--> statement-breakpoint';

/** Drizzle splits a file at its breakpoints, so a statement before one needs no semicolon. */
function terminateAtBreakpoints(text: string): string {
  if (!text.includes(BREAKPOINT)) return text;
  const breakpoints = [...lineCommentsOf(text)].filter(
    ({ comment, at }) => comment.startsWith(BREAKPOINT) && !text.slice(0, at).trimEnd().endsWith(';'),
  );
  const starts = [0, ...Array.from(insideStatements(text, breakpoints), ({ at }) => at)];
  return starts.map((start, part) => text.slice(start, starts[part + 1])).join(';');
}

/** Returns the comments that lie between the first token of a statement and its end. They must be in the text's order. */
export function insideStatements<T extends { readonly at: number }>(
  text: string,
  comments: readonly T[],
): Set<T> {
  const inner = new Set<T>();
  let next = 0;
  for (const statement of statementsOf(text)) {
    if (next === comments.length) break;
    const end = statement.start + statement.text.length;
    for (; (comments[next]?.at ?? end) < end; next += 1) {
      const comment = comments[next] as T;
      if (comment.at > statement.start) inner.add(comment);
    }
  }
  return inner;
}

import { DEPTH_MAX } from '../../../src/definition/base/data.ts';
import { messageOf } from '../../environment.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { endOfString, type JsonScan, scanJson } from './json-scan.ts';
import { tooLarge } from './row-item.ts';

// biome-ignore lint/suspicious/noControlCharactersInRegex: DOS tools end a file with this character.
export const CTRL_Z_HINT = [/\x1a/, 'delete the character Ctrl-Z (U+001A)'] as const;

/** No pattern may take more than linear time, even on a long run of blank lines. */
const HINTS: readonly (readonly [pattern: RegExp, hint: string])[] = [
  [/^$/, 'it is empty'],
  CTRL_Z_HINT,
  [/^(```|~~~)/m, 'delete the lines of the Markdown code fence'],
  [/[{[:,]\s*'/, 'use straight double quotes'],
  [/[‘’“”„]/, 'use straight double quotes instead of typographic ones, such as “ (U+201C)'],
  [/,\s*[}\]]/, 'delete the comma before the closing bracket'],
  [/(^|[ \t,])\/[/*]/m, 'delete the comments'],
  [/[:,[]\s*(NaN|-?Inf)/, 'write such a number as {"$number":"NaN"} or {"$number":"Infinity"}'],
  [/\u00a0/, 'replace the non-breaking spaces'],
  [/\b(ObjectId|ISODate)\(/, "this is the text of MongoDB's shell, so export the rows with mongoexport"],
  [/^[{[]?\s*[A-Za-z]/, 'text needs double quotes, which a shell may have removed'],
  [/[^\s:,[][ \t]*[\r\n]\s*[{[]/, 'a comma or a closing bracket is missing at the end of a line'],
];
const SEVERAL_ROWS = 'put takes one row, so add many with `kontiki rows import`';
/** A hint is sought in this many characters, which bounds the memory that the search takes. */
const HINT_CHARACTERS_MAX = 4 * 2 ** 20;

/**
 * Parses JSON that a person has edited. Unlike `JSON.parse`, it refuses to drop a repeated field or to round an integer.
 *
 * @throws InvalidInput
 */
export function parseExactJson(given: string, source: string): unknown {
  const text = given.trim();
  const scan = scanJson(text);
  if (scan.excess !== null) refuseExcess(scan, source);
  const json = parse(text, source);
  if (scan.loss !== null) throw new InvalidInput(`${source}: ${scan.loss}`);
  return json;
}

/** Refuses a row that is too long to be read to its end. @throws InvalidInput with the cause that its beginning shows. */
export function refuseUnfinished(text: string, source: string): never {
  refuseExcess(scanJson(text), source);
}

/** A row that lacks a bracket swallows the later ones, and so exceeds a limit too. A mistake of syntax is therefore reported first. */
function refuseExcess(scan: JsonScan, source: string): never {
  const beginning = parse(scan.beginning(), source);
  if (scan.excess === 'depth') throw new InvalidInput(`${source}: it has more than ${DEPTH_MAX} levels`);
  throw tooLarge(beginning, source, scan.excess === null);
}

function parse(text: string, source: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    const syntax = withEmptyStrings(text.slice(0, HINT_CHARACTERS_MAX));
    const hint = hasSeveralRows(syntax) ? SEVERAL_ROWS : HINTS.find(([pattern]) => pattern.test(syntax))?.[1];
    throw new InvalidInput(`${source} is not JSON (${messageOf(error)})${hint ? `: ${hint}` : ''}`);
  }
}

/** The text of a valid string can look like any mistake. */
function withEmptyStrings(text: string): string {
  const parts: string[] = [];
  let from = 0;
  for (let at = text.indexOf('"'); at >= 0; at = text.indexOf('"', from)) {
    parts.push(text.slice(from, at));
    from = endOfString(text, at);
  }
  parts.push(text.slice(from));
  return parts.join('""');
}

function hasSeveralRows(syntax: string): boolean {
  let depth = 0;
  for (const { 0: bracket, index } of syntax.matchAll(/[{}[\]]/g)) {
    depth += bracket === '{' || bracket === '[' ? 1 : -1;
    if (depth === 0) return /^\s*[{[]/.test(syntax.slice(index + 1));
  }
  return false;
}

import { DEPTH_MAX } from '../../../src/definition/data.ts';
import { messageOf } from '../../environment.ts';
import { InvalidInput } from '../cluster/failures.ts';

/** Matches a string with the colon that makes it a name, a number, or a bracket. */
const TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|(-?\d[\d.eE+-]*)|[{}[\]]/g;

const HINTS: readonly (readonly [pattern: RegExp, hint: string])[] = [
  [/^\s*$/, 'it is empty'],
  [/\0/, 'save it as UTF-8'],
  [/[}\]]\s*[\r\n][{[]/, 'put takes one row, so add many with `kontiki rows import`'],
  [/^(```|~~~)/m, 'delete the lines of the Markdown code fence'],
  [/[{[:,]\s*['“”„]/, 'use straight double quotes'],
  [/,\s*[}\]]/, 'delete the comma before the closing bracket'],
  [/^\s*\/[/*]/m, 'delete the comments'],
  [/[:,[]\s*(NaN|-?Infinity)/, 'write such a number as {"$number":"NaN"} or {"$number":"Infinity"}'],
  [/\u00a0/, 'replace the non-breaking spaces'],
  [/^[{[]?\s*[A-Za-z]/, 'text needs double quotes, which a shell may have removed'],
];

/**
 * Parses JSON that a person has edited. Unlike `JSON.parse`, it refuses to drop a repeated field or to round an integer.
 *
 * @throws InvalidInput
 */
export function parseExactJson(given: string, source: string): unknown {
  // DOS tools end a file with Ctrl-Z.
  const text = (given.endsWith('\x1a') ? given.slice(0, -1) : given).trim();
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (error) {
    const hint = HINTS.find(([pattern]) => pattern.test(text))?.[1];
    throw new InvalidInput(`${source} is not JSON (${messageOf(error)})${hint ? `: ${hint}` : ''}`);
  }
  const loss = lossIn(text);
  if (loss !== null) throw new InvalidInput(`${source}: ${loss}`);
  return json;
}

function lossIn(text: string): string | null {
  const open: Set<string>[] = [];
  for (const [token, quoted = '', colon, number] of text.matchAll(TOKEN)) {
    if (number !== undefined && !isExact(number))
      return `a number cannot hold ${number} exactly. Write it as text, or as {"$bigint":"..."}`;
    if ('{['.includes(token)) open.push(new Set());
    else if ('}]'.includes(token)) open.pop();
    // A tag takes one more level than its value.
    if (open.length > DEPTH_MAX + 1) return `it has more than ${DEPTH_MAX} levels`;
    if (colon === undefined) continue;
    const names = open.at(-1) as Set<string>;
    const name: string = JSON.parse(quoted);
    if (names.has(name)) return `the field ${quoted} appears twice`;
    names.add(name);
  }
  return null;
}

/**
 * Beyond 2^53, a number must print with the digits that were given. It is not enough that it has the given value, because
 * an application would show the id 2^60 with other digits. An exponent marks a value as approximate.
 */
function isExact(text: string): boolean {
  const size = Math.abs(Number(text));
  if (!Number.isFinite(size)) return false;
  return size < 2 ** 53 || /[eE]/.test(text) || digitsOf(text) === digitsOf(size.toExponential());
}

/** Returns the significant digits of a number that is at least 1. */
function digitsOf(text: string): string | undefined {
  return /^\d*[1-9]/.exec(text.replace(/[-.]/g, ''))?.[0];
}

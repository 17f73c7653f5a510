// Finds in the text of a row what `JSON.parse` would lose silently, or could not survive. The scan runs first, takes linear time,
// and does not check the syntax. Strings are skipped without a regular expression, whose stack millions of escapes would overflow.
import { DEPTH_MAX } from '../../../src/definition/data.ts';
import { ROW_BYTES_MAX } from '../../../src/definition/tables/row-writer.ts';
import { shortened } from './shortened.ts';

export interface JsonScan {
  /** The first value that parsing would change or drop. It is meaningful only if the text is valid JSON. */
  readonly loss: string | null;
  /** The limit that the text exceeds. The scan ends there, and the whole text must not be parsed. */
  readonly excess: 'depth' | 'size' | null;
  /** Returns the text before the last comma or opening bracket that was scanned, with its brackets closed. It is safe to parse. */
  beginning(): string;
}

/** Matches the quote that begins a string, a number, a comma, a colon or a bracket. */
const TOKEN = /-?\d[\d.eE+-]*|["{}[\],:]/g;

export function scanJson(text: string): JsonScan {
  const scan = new Scan(text);
  scan.run();
  return scan;
}

/** An object or list that has begun. */
interface Level {
  readonly parent: Level | null;
  readonly depth: number;
  /** The names of an object's fields, or null for a list. */
  readonly names: Set<string> | null;
}

class Scan implements JsonScan {
  loss: string | null = null;
  excess: JsonScan['excess'] = null;
  readonly #text: string;
  #level: Level | null = null;
  #commas = 0;
  #brackets = 0;
  /** The position of the last comma or opening bracket, and the level around it. */
  #cutAt = 0;
  #cutLevel: Level | null = null;

  constructor(text: string) {
    this.#text = text;
  }

  run(): void {
    const text = this.#text;
    let quoted = '';
    for (let from = 0; this.excess === null; ) {
      TOKEN.lastIndex = from;
      const match = TOKEN.exec(text);
      if (match === null) return;
      const [token] = match;
      from = token === '"' ? endOfString(text, match.index) : match.index + token.length;
      if (token === '"') quoted = text.slice(match.index, from);
      else if (token === ':') {
        this.#addName(quoted);
        quoted = '';
      } else this.#add(token, match.index);
    }
  }

  beginning(): string {
    let end = this.#text[this.#cutAt] === ',' ? '' : '{}';
    for (let level = this.#cutLevel; level !== null; level = level.parent) end += level.names ? '}' : ']';
    return this.#text.slice(0, this.#cutAt) + end;
  }

  #add(token: string, at: number): void {
    const level = this.#level;
    if (token === '}' || token === ']') this.#level = level?.parent ?? null;
    else if (token === ',' || token === '{' || token === '[') {
      this.#cutAt = at;
      this.#cutLevel = level;
      if (token === ',') this.#commas += 1;
      else this.#open(token);
      // Each comma precedes a value, each bracket begins one, and a value takes at least one byte of a row.
      if (Math.max(this.#commas, this.#brackets) > ROW_BYTES_MAX) this.excess = 'size';
    } else if (this.loss === null && !isExact(token))
      this.loss = `a number cannot hold ${shortened(token)} exactly. Write it as text, or as {"$bigint":"..."}`;
  }

  #open(bracket: string): void {
    const depth = (this.#level?.depth ?? 0) + 1;
    this.#level = { parent: this.#level, depth, names: bracket === '{' ? new Set() : null };
    this.#brackets += 1;
    // A tag takes one more level than its value.
    if (depth > DEPTH_MAX + 1) this.excess = 'depth';
  }

  #addName(quoted: string): void {
    const names = this.#level?.names;
    // Every name after the first follows a comma, so more names than that are a mistake of syntax.
    if (!names || this.loss !== null || names.size > this.#commas) return;
    const name = nameIn(quoted);
    if (names.has(name)) this.loss = `the field ${shortened(quoted)} appears twice`;
    names.add(name);
  }
}

/** Returns the position after the string that begins at `start`, or the end of the text if that string has no end. */
export function endOfString(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at += 1) {
    if (text[at] === '"') return at + 1;
    if (text[at] === '\\') at += 1;
  }
  return text.length;
}

function nameIn(quoted: string): string {
  if (!quoted.includes('\\')) return quoted.slice(1, -1);
  try {
    return JSON.parse(quoted);
  } catch {
    // Parsing the whole text reports this mistake. One name for all such strings ends the search for repeated ones.
    return '';
  }
}

/**
 * Beyond 2^53, a number must print with the digits that were given. It is not enough that it has the given value, because
 * an application would show the id 2^60 with other digits. An exponent marks a value as approximate.
 */
function isExact(text: string): boolean {
  const size = Math.abs(Number(text));
  if (!Number.isFinite(size)) return false;
  if (size < 2 ** 53 || /[eE]/.test(text)) return true;
  return digitsOf(text) === digitsOf(size.toExponential()) || isPrintedDouble(text, size);
}

/** Returns the significant digits of a number that is at least 1. */
function digitsOf(text: string): string | undefined {
  return /^\d*[1-9]/.exec(text.replace(/[-.]/g, ''))?.[0];
}

/**
 * SQLite prints a REAL with a decimal point and 20 digits, of which the last can be wrong by about 2^-63 of the value. Twice that
 * error is still at most 1/512 of the gap between two doubles, so an integer that merely ends in `.0` seldom passes.
 */
function isPrintedDouble(text: string, size: number): boolean {
  const [, whole, fraction] = /^-?([1-9]\d*)(\.\d+)$/.exec(text) ?? [];
  if (whole === undefined) return false;
  return Math.abs(Number(BigInt(whole) - BigInt(size)) + Number(fraction)) <= size * 2 ** -62;
}

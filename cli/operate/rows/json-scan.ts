// Finds in the text of a row what `JSON.parse` would lose silently, or could not survive. The scan runs first, takes linear time,
// and does not check the syntax. Strings are skipped without a regular expression, whose stack millions of escapes would overflow.
import { DEPTH_MAX } from '../../../src/definition/base/data.ts';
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

const NUMBER = /-?\d[\d.eE+-]*/y;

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
    // The latest string, which is a name if a colon follows.
    let quotedFrom = 0;
    let quotedTo = 0;
    for (let at = 0, next = 1; at < text.length && this.excess === null; at = next, next += 1) {
      const character = text[at] as string;
      switch (character) {
        case '"':
          next = endOfString(text, at);
          quotedFrom = at;
          quotedTo = next;
          break;
        case ':':
          this.#addName(quotedFrom, quotedTo);
          quotedFrom = quotedTo;
          break;
        case ',':
        case '{':
        case '[':
          this.#addValue(character, at);
          break;
        case '}':
        case ']':
          this.#level = this.#level?.parent ?? null;
          break;
        default:
          NUMBER.lastIndex = at;
          if (!NUMBER.test(text)) break;
          next = NUMBER.lastIndex;
          this.#addNumber(text.slice(at, next));
      }
    }
  }

  beginning(): string {
    let end = this.#text[this.#cutAt] === ',' ? '' : '{}';
    for (let level = this.#cutLevel; level !== null; level = level.parent) end += level.names ? '}' : ']';
    return this.#text.slice(0, this.#cutAt) + end;
  }

  /** @param token - The comma that precedes a value, or the bracket that begins one. */
  #addValue(token: string, at: number): void {
    this.#cutAt = at;
    this.#cutLevel = this.#level;
    if (token === ',') this.#commas += 1;
    else this.#open(token);
    // A value takes at least one byte of a row.
    if (Math.max(this.#commas, this.#brackets) > ROW_BYTES_MAX) this.excess = 'size';
  }

  #addNumber(text: string): void {
    if (this.loss === null && !isExact(text))
      this.loss = `a number cannot hold ${shortened(text)} exactly. Write it as text, or as {"$bigint":"..."}`;
  }

  #open(bracket: string): void {
    const depth = (this.#level?.depth ?? 0) + 1;
    this.#level = { parent: this.#level, depth, names: bracket === '{' ? new Set() : null };
    this.#brackets += 1;
    // A tag takes one more level than its value.
    if (depth > DEPTH_MAX + 1) this.excess = 'depth';
  }

  /** @param from - The position of the name's opening quote. */
  #addName(from: number, to: number): void {
    const names = this.#level?.names;
    // Every name after the first follows a comma, so more names than that are a mistake of syntax.
    if (!names || this.loss !== null || names.size > this.#commas) return;
    const quoted = this.#text.slice(from, to);
    const { size } = names;
    if (names.add(nameIn(quoted)).size === size) this.loss = `the field ${shortened(quoted)} appears twice`;
  }
}

/** Returns the position after the string that begins at `start`, or the end of the text if that string has no end. */
export function endOfString(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let escapesFrom = at;
    while (text[escapesFrom - 1] === '\\') escapesFrom -= 1;
    if ((at - escapesFrom) % 2 === 0) return at + 1;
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

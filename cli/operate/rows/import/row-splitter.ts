// Divides a stream of text into the texts of its rows, which `parseValue` then checks. The rows follow each other, as in an export,
// or are the elements of one JSON array. A row may take several lines, and commas between rows are optional in both forms.
import { CTRL_Z_HINT } from '../exact-json.ts';
import { scanJson } from '../json-scan.ts';
import { ROW_TEXT_MAX } from '../row-item.ts';

export interface RowText {
  readonly text: string;
  /** The line on which the row begins. */
  readonly line: number;
  /** Whether the row has not ended within `ROW_TEXT_MAX`. The input cannot be read any further. */
  readonly isUnfinished?: true;
}

/** The text at a line is no row. All earlier rows have been yielded. */
export class NoRow extends Error {
  readonly line: number;
  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}

/** Joined files leave byte order marks between their rows. */
const BETWEEN_ROWS = ' \t\r\n,\ufeff';
/** A first line that is longer than this, and begins a list of objects, is taken for an array of rows. */
const LOOKAHEAD_MAX = 4 * 2 ** 20;
const SHORT_HEAD_MAX = 4096;
/** These match text that changes neither the depth nor the line. The repetitions are limited, because each takes stack. */
const WITHIN_STRING = /[^"\\\r\n]*/y;
const WITHIN_ROW = /(?:[^"{}[\]\r\n]+|"[^"\\\r\n]*"){0,100}/y;

const CSV_ADVICE =
  'found CSV, which has no types: 007 could be text or a number. Convert it to one JSON object per line, with the types that your handlers expect';
const HINTS: readonly (readonly [pattern: RegExp, hint: string])[] = [
  CTRL_Z_HINT,
  [/^(```|~~~)/, 'delete the lines of the Markdown code fence'],
  [/^(\/[/*]|#)/, 'delete the comments'],
  [/^\u00a0/, 'replace the non-breaking spaces'],
  [/^KEY {2}/, 'this is the table that a terminal gets, so redirect the export to a file'],
];

export class RowSplitter {
  /** The line that has been reached. */
  line = 1;
  /** `array` lasts from the opening bracket to the closing one. */
  #form: 'unknown' | 'rows' | 'array' | 'after-array' = 'unknown';
  /** The text that is held back until the form is known. */
  #head = '';
  /** The length at which `#head` is next examined. A long one must double first, which keeps the cost linear. */
  #examineAt = 0;
  #hasRows = false;
  #isAfterReturn = false;
  /** The line and the earlier pieces of the row that has begun. */
  #row: { line: number; text: string } | null = null;
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  /** @throws NoRow */
  *push(text: string): Generator<RowText> {
    if (this.#form !== 'unknown') return yield* this.#split(text);
    // Blank lines before the first row do not show the form, so they are only counted.
    const start = this.#head === '' ? text.search(/[^ \t\r\n\ufeff]|$/) : 0;
    yield* this.#split(text.slice(0, start));
    this.#head += text.slice(start);
    if (this.#head.length < this.#examineAt) return;
    if (this.#head.length > SHORT_HEAD_MAX) this.#examineAt = Math.min(2 * this.#head.length, LOOKAHEAD_MAX);
    if (showsForm(this.#head)) yield* this.flush();
  }

  /** Yields the rows that were held back, because no more text will come. */
  *flush(): Generator<RowText> {
    if (this.#form !== 'unknown') return;
    const isArray = isArrayOfRows(this.#head);
    this.#form = isArray ? 'array' : 'rows';
    const head = isArray ? this.#head.replace('[', ' ') : this.#head;
    this.#head = '';
    yield* this.#split(head);
  }

  /** @throws NoRow if the text is incomplete. */
  *end(): Generator<RowText> {
    yield* this.flush();
    if (this.#row !== null)
      throw new NoRow(this.#row.line, 'this row never ends. The file is cut off, or the row lacks a bracket');
    if (this.#form === 'array')
      throw new NoRow(this.line, 'the array never ends, so the file may be cut off');
  }

  *#split(text: string): Generator<RowText> {
    let from = 0;
    for (let at = this.#skip(text, 0); at < text.length; at = this.#skip(text, at + 1)) {
      const character = text[at] as string;
      if (this.#row === null && this.#beginsRow(text, at)) {
        this.#row = { line: this.line, text: '' };
        from = at;
      }
      this.#countLine(character);
      if (this.#row === null || !this.#endsRow(character)) continue;
      const row = { line: this.#row.line, text: this.#row.text + text.slice(from, at + 1) };
      this.#row = null;
      this.#hasRows = true;
      yield row;
    }
    if (this.#row === null) return;
    this.#row.text += text.slice(from);
    if (this.#row.text.length > ROW_TEXT_MAX) yield { ...this.#row, isUnfinished: true };
  }

  /** Returns the first position from `at` on whose character may change the state. */
  #skip(text: string, at: number): number {
    if (this.#row === null || this.#isEscaped || this.#isAfterReturn) return at;
    const skipped = this.#isInString ? WITHIN_STRING : WITHIN_ROW;
    skipped.lastIndex = at;
    skipped.test(text);
    return skipped.lastIndex;
  }

  #countLine(character: string): void {
    if (character === '\r' || (character === '\n' && !this.#isAfterReturn)) this.line += 1;
    this.#isAfterReturn = character === '\r';
  }

  #beginsRow(text: string, at: number): boolean {
    const character = text[at] as string;
    if (BETWEEN_ROWS.includes(character)) return false;
    if (this.#form !== 'after-array' && (character === '{' || character === '[')) return true;
    if (this.#form !== 'array' || character !== ']')
      throw new NoRow(this.line, this.#describe(text.slice(at, at + 1000)));
    this.#form = 'after-array';
    return false;
  }

  /** A line break within a string also ends the row, so that a missing quote does not swallow the later lines. */
  #endsRow(character: string): boolean {
    if (this.#isInString) {
      if (character === '\n' || character === '\r') return true;
      this.#isInString = this.#isEscaped || character !== '"';
      this.#isEscaped = !this.#isEscaped && character === '\\';
    } else if (character === '"') this.#isInString = true;
    else if (character === '{' || character === '[') this.#depth += 1;
    else if (character === '}' || character === ']') this.#depth -= 1;
    return this.#depth === 0;
  }

  #describe(rest: string): string {
    const [line = ''] = rest.split(/[\r\n]/, 1);
    const hint = HINTS.find(([pattern]) => pattern.test(line))?.[1];
    // A title may precede the heading of a spreadsheet.
    const isCsv = this.#form === 'rows' && !this.#hasRows && /[,;\t]/.test(rest) && !/^\s*[{[]/m.test(rest);
    if (hint === undefined && isCsv) return CSV_ADVICE;
    const expected =
      this.#form === 'after-array' ? 'nothing after the end of the array' : 'a row in JSON, such as {"id":1}';
    return `expected ${expected}, found ${JSON.stringify(line.slice(0, 40))}${hint ? `: ${hint}` : ''}`;
  }
}

/** A row can be a list too, so the form of a text that begins with one shows only after its first line. */
function showsForm(head: string): boolean {
  return head.length >= LOOKAHEAD_MAX || /^([^[]|\[[^\r\n]*[\r\n]\s*\S)/.test(head);
}

function isArrayOfRows(head: string): boolean {
  if (!/^\[\s*[{[\]]/.test(head)) return false;
  const [, firstLine = ''] = /^([^\r\n]*)[\r\n]\s*[{[]/.exec(head) ?? [];
  if (scanJson(firstLine).excess !== null) return true;
  try {
    JSON.parse(firstLine);
    return false;
  } catch {
    return true;
  }
}

// Follows SQLite's tokenizer. A piece is a token, or the spaces or the comment between two tokens. Replicas apply the
// rules to these pieces, so a change of their bounds or kinds would change how old entries replay.

/** Comments count as `space`. A `quoted` piece is a name in double quotes, backticks or brackets. */
export type PieceKind = 'space' | 'parameter' | 'word' | 'quoted' | 'string' | 'symbol';

const SPACE = 1;
const DIGIT = 2;
const WORD_START = 4;
const WORD_PART = 8;
const BYTE_ORDER_MARK = 0xfeff;

/** The classes of each ASCII character, as bits. */
const ASCII_CLASSES = Uint8Array.from({ length: 0x80 }, (_, code) => {
  const bit = (pattern: RegExp, value: number): number =>
    pattern.test(String.fromCharCode(code)) ? value : 0;
  return bit(/[ \t\n\v\f\r]/, SPACE) | bit(/\d/, DIGIT) | bit(/\w/, WORD_START) | bit(/[\w$]/, WORD_PART);
});

/** Returns the offset after the piece that begins at `start`. An unterminated quote or comment reaches to the end of the text. */
export function endOfPiece(text: string, start: number): number {
  const classes = classesAt(text, start);
  const next = start + 1;
  if (classes & SPACE) return endOfRun(text, next, SPACE);
  if (classes & WORD_START) return endOfRun(text, next, WORD_PART);
  switch (text[start]) {
    case '?':
      return endOfRun(text, next, DIGIT);
    case "'":
    case '"':
    case '`':
      return endOfQuote(text, start);
    case ':':
    case '@':
    case '$':
    case '#':
      return endOfRun(text, next, WORD_PART);
    case '[':
      return endAfter(text, next, ']');
    case '/':
      return text[next] === '*' ? endAfter(text, next + 1, '*/') : next;
    case '-':
      return text[next] === '-' ? endOfLine(text, next) : next;
    default:
      return next;
  }
}

/** Returns the kind of a piece, whose `end` is the result of `endOfPiece`. */
export function kindOfPiece(text: string, start: number, end: number): PieceKind {
  const classes = classesAt(text, start);
  if (classes & SPACE) return 'space';
  if (classes & WORD_START) return 'word';
  const first = text[start];
  if (first === '?') return 'parameter';
  if (first === "'") return 'string';
  if (first === '"' || first === '`' || first === '[') return 'quoted';
  if (end - start === 1) return 'symbol';
  return first === '-' || first === '/' ? 'space' : 'parameter';
}

function classesAt(text: string, at: number): number {
  const code = text.charCodeAt(at);
  if (code < ASCII_CLASSES.length) return ASCII_CLASSES[code] as number;
  return code === BYTE_ORDER_MARK ? SPACE | WORD_PART : WORD_START | WORD_PART;
}

function endOfRun(text: string, from: number, wanted: number): number {
  let at = from;
  while (at < text.length && classesAt(text, at) & wanted) at += 1;
  return at;
}

function endAfter(text: string, from: number, closing: string): number {
  const at = text.indexOf(closing, from);
  return at < 0 ? text.length : at + closing.length;
}

function endOfLine(text: string, from: number): number {
  const at = text.indexOf('\n', from);
  return at < 0 ? text.length : at;
}

/** Two quotes in a row stand for one, and do not end the piece. */
function endOfQuote(text: string, start: number): number {
  const quote = text[start] as string;
  let end = endAfter(text, start + 1, quote);
  while (text[end] === quote) end = endAfter(text, end + 1, quote);
  return end;
}

/**
 * A compact encoding of many lines that differ mostly in their numbers: shared text patterns plus
 * delta-encoded numbers. For a trace of a million steps, this takes a sixth of the space that compressing the
 * plain text does.
 */
export interface PackedLines {
  /**
   * The distinct line patterns. A pattern is a line with its numbers cut out, stored as the pieces of text
   * around them, so it has one more piece than the line has numbers.
   */
  readonly patterns: readonly (readonly string[])[];
  /** For each line in order, the index of its text pattern in `patterns`. */
  readonly order: readonly number[];
  /**
   * The numbers in the lines, delta-encoded. `deltas[p][n]` lists, for each line with pattern `p`, how much
   * its `n`th number differs from that of the previous line with that pattern.
   */
  readonly deltas: readonly (readonly (readonly number[])[])[];
}

/**
 * Matches the numbers in a trace line that are stored separately from its text. Digits after a letter are
 * part of a name (`n1`) and do not match, except after `x`, where they are a count (`2x1`). Numbers of more
 * than 15 digits do not match either.
 */
const NUMBER = /(?<![\da-wyz])\d{1,15}(?!\d)/gi;

export function packLines(lines: Iterable<string>): PackedLines {
  const known = new Map<string, number>();
  const patterns: string[][] = [];
  const deltas: number[][][] = [];
  const latest: number[][] = [];
  const order: number[] = [];
  for (const line of lines) {
    const { pieces, numbers } = splitNumbers(line);
    const name = JSON.stringify(pieces);
    let at = known.get(name);
    if (at === undefined) {
      at = patterns.length;
      known.set(name, at);
      patterns.push(pieces);
      deltas.push(numbers.map(() => []));
      latest.push(numbers.map(() => 0));
    }
    order.push(at);
    const before = latest[at] ?? [];
    for (const [slot, number] of numbers.entries()) {
      deltas[at]?.[slot]?.push(number - (before[slot] ?? 0));
      before[slot] = number;
    }
  }
  return { patterns, order, deltas };
}

export function unpackLines({ patterns, order, deltas }: PackedLines): string[] {
  const latest = patterns.map((pieces) => pieces.slice(1).map(() => 0));
  const linesSeen = patterns.map(() => 0);
  return order.map((at) => {
    const pieces = patterns[at] ?? [];
    const numbers = latest[at] ?? [];
    const row = linesSeen[at] ?? 0;
    linesSeen[at] = row + 1;
    let line = pieces[0] ?? '';
    for (let slot = 0; slot < numbers.length; slot += 1) {
      const number = (numbers[slot] ?? 0) + (deltas[at]?.[slot]?.[row] ?? 0);
      numbers[slot] = number;
      line += number + (pieces[slot + 1] ?? '');
    }
    return line;
  });
}

function splitNumbers(line: string): { pieces: string[]; numbers: number[] } {
  const pieces: string[] = [];
  const numbers: number[] = [];
  let end = 0;
  for (const { 0: digits, index } of line.matchAll(NUMBER)) {
    const number = Number(digits);
    const written = String(number);
    // Leading zeros stay in the surrounding text, so 1.007 gives the numbers 1 and 7.
    const begin = index + digits.length - written.length;
    pieces.push(line.slice(end, begin));
    numbers.push(number);
    end = begin + written.length;
  }
  pieces.push(line.slice(end));
  return { pieces, numbers };
}

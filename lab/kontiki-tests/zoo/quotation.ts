/**
 * Explains why `quoted` does not occur exactly once in `code`, or returns null if it does. The explanation shows
 * the line that the quotation most likely meant, or every line on which it occurs.
 */
export function quotationProblem(quoted: string, code: string): string | null {
  const lines = code.split('\n');
  const show = (at: number): string => `line ${at + 1}: ${lines[at]?.trim()}`;
  const found = linesWith(quoted, code);
  if (found.length === 1) return null;
  const wanted = quoted.trim().split('\n');
  if (found.length > 1)
    return [`occurs ${found.length} times`, `quoted: ${wanted[0]}`, ...found.map(show)].join('\n  ');
  const start = closestStart(wanted, lines);
  // A quotation of several lines is reported by its first line that differs.
  const differing = Math.max(
    0,
    wanted.findIndex((line, at) => !lines[start + at]?.includes(line)),
  );
  const closest = show(Math.min(start + differing, lines.length - 1));
  return `occurs 0 times\n  quoted: ${wanted[differing]?.trim()}\n  closest is ${closest}`;
}

/** Returns the index of the line on which each occurrence of `quoted` starts. */
export function linesWith(quoted: string, code: string): number[] {
  const pieces = code.split(quoted).slice(0, -1);
  let line = 0;
  return pieces.map((before, at) => {
    line += `${at === 0 ? '' : quoted}${before}`.split('\n').length - 1;
    return line;
  });
}

/** Returns the index at which `lines` best match the consecutive lines of `wanted`. */
function closestStart(wanted: readonly string[], lines: readonly string[]): number {
  const [wantedTrigrams, trigrams] = [wanted.map(trigramsOf), lines.map(trigramsOf)];
  const scores = lines.map((_, start) =>
    wantedTrigrams.reduce((sum, one, at) => sum + similarity(one, trigrams[start + at] ?? new Set()), 0),
  );
  return scores.indexOf(Math.max(...scores));
}

function trigramsOf(line: string): Set<string> {
  const text = line.trim();
  return new Set(Array.from(text, (_, at) => text.slice(at, at + 3)));
}

/** Counts the shared trigrams. The others only break ties, because a quotation may be a small part of its line. */
function similarity(wanted: ReadonlySet<string>, line: ReadonlySet<string>): number {
  const shared = [...wanted].filter((trigram) => line.has(trigram)).length;
  return shared - (line.size - shared) / 1000;
}

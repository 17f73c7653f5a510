/** Returns the word in `words` that `found` most likely misspells, or null if none is close enough. */
export function didYouMean(found: string, words: readonly string[]): string | null {
  const wanted = normalize(found);
  let best: { word: string; distance: number } | null = null;
  for (const word of words) {
    const distance = editDistance(wanted, normalize(word));
    if (best === null || distance < best.distance) best = { word, distance };
  }
  if (best === null) return null;
  const tolerated = Math.max(1, Math.floor(Math.min(found.length, best.word.length) / 3));
  return best.distance <= tolerated ? best.word : null;
}

/** Returns `; did you mean <word>?`, to append to an error message, or an empty string if no word is close. */
export function spellingHint(found: string, words: readonly string[]): string {
  const word = didYouMean(found, words);
  return word === null ? '' : `; did you mean ${word}?`;
}

/**
 * Normalizes case and separators, so that `electionTimeout`, `election_timeout` and `election-timeout`
 * compare equal.
 */
function normalize(word: string): string {
  return word
    .slice(0, 64)
    .replace(/([a-z])([A-Z])/g, '$1-$2')
    .replace(/[_ ]/g, '-')
    .toLowerCase();
}

/**
 * Counts insertions, deletions, substitutions and swaps of adjacent characters (optimal string alignment
 * distance).
 */
function editDistance(a: string, b: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const at = (values: number[], index: number): number => values[index] ?? Number.POSITIVE_INFINITY;
      const substituted = at(last, j - 1) + (a[i - 1] === b[j - 1] ? 0 : 1);
      const swapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      row[j] = Math.min(
        at(last, j) + 1,
        at(row, j - 1) + 1,
        substituted,
        swapped ? at(beforeLast, j - 2) + 1 : Number.POSITIVE_INFINITY,
      );
    }
    beforeLast = last;
    last = row;
  }
  return last[b.length] ?? Number.POSITIVE_INFINITY;
}

// Two keys are *twins* if they differ only in that one has a number where the other has that number as text, as 42 and '42' do.
// An id from a URL or a form is text, so a key that misses while its twin has a row is hardly ever meant.
import { sortKey } from './sort-key.ts';

const NONE: readonly string[] = [];
const [MINUS, NINE] = [0x2d, 0x39];

/**
 * Returns the sort keys of those twins with which some stored key begins. The search goes part by part, so it costs one call
 * of `isPrefix` for each numeric part, unless twins exist.
 *
 * @param key - A valid key or prefix.
 */
export function twinsOf(key: unknown, isPrefix: (text: string) => boolean): readonly string[] {
  if (!Array.isArray(key)) {
    const twin = twinOfPart(key);
    return twin !== null && isPrefix(twin) ? [twin] : NONE;
  }
  let own = '';
  let twins = NONE;
  for (const part of key) {
    const [same, twin] = [sortKey(part) as string, twinOfPart(part)];
    const swapped = twin === null ? NONE : [own, ...twins].map((head) => head + twin);
    twins = [...twins.map((head) => head + same), ...swapped].filter(isPrefix);
    own += same;
  }
  return twins;
}

/** Only the text that `String` gives counts, so '042' and '1.0' have no twin. */
function twinOfPart(part: unknown): string | null {
  if (typeof part === 'number') return Number.isFinite(part) ? sortKey(String(part)) : null;
  const first = (part as string).charCodeAt(0);
  if (!(first >= MINUS && first <= NINE)) return null;
  const number = Number(part);
  return Number.isFinite(number) && String(number) === part ? sortKey(number) : null;
}

import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { sizes } from '../../platform/sizes.ts';
import { hexIdPattern, namePattern } from './header-writer.ts';

/**
 * A decoded string of printable ASCII, together with the cached results of checking whether it is a valid
 * name and a valid hex id.
 */
export interface CachedString {
  readonly text: string;
  readonly isName: boolean;
  readonly isHexId: boolean;
}

/**
 * Decodes the bytes from `from` (inclusive) to `to` (exclusive) as a string. Returns null if they are not
 * printable ASCII.
 *
 * Headers repeat the same few names, and creating and validating a string costs more than the rest of
 * decoding a header. Recent strings are therefore cached in a fixed-size table. A lookup compares every byte,
 * so a deliberate hash collision causes only a cache miss.
 */
export function stringAt(bytes: Uint8Array, from: number, to: number): CachedString | null {
  let slot = to - from;
  for (let at = Math.max(from, to - HASHED_BYTES); at < to; at += 1)
    slot = (slot * 31 + (bytes[at] ?? 0)) & (sizes.stringCacheSlots - 1);
  const cached = slots[slot];
  if (cached !== undefined && cached.text.length === to - from) {
    let at = from;
    while (at < to && cached.text.charCodeAt(at - from) === bytes[at]) at += 1;
    if (at === to) return cached;
  }
  const text = bufferOf(bytes).toString('latin1', from, to);
  if (!printable.test(text)) return null;
  const found = { text, isName: namePattern.test(text), isHexId: hexIdPattern.test(text) };
  slots[slot] = found;
  return found;
}

/**
 * The number of bytes at the end of a string that are hashed to choose its cache slot. The end is used
 * because related names tend to share a prefix and differ at the end.
 */
const HASHED_BYTES = 4;
const slots = new Array<CachedString | undefined>(sizes.stringCacheSlots).fill(undefined);
const printable = /^[ -~]*$/;

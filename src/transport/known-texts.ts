import { bufferOf } from '../doors/buffer-of.ts';
import { hexIdPattern, namePattern } from './header-writer.ts';

/** Printable ASCII, and what else it is. */
export interface KnownText {
  readonly text: string;
  readonly isName: boolean;
  readonly isHexId: boolean;
}

/**
 * The text of the bytes `from` (inclusive) to `to` (exclusive); null where they are not printable ASCII.
 *
 * Headers say the same few names again and again, and to make a string and check it costs more than the rest of one. So recent
 * ones are kept, in a table that never grows. All bytes are compared: whoever makes two meet in one slot gains nothing but the slow way.
 */
export function textAt(bytes: Uint8Array, from: number, to: number): KnownText | null {
  let slot = to - from;
  for (let at = Math.max(from, to - HASHED_BYTES); at < to; at += 1)
    slot = (slot * 31 + (bytes[at] ?? 0)) & (SLOTS - 1);
  const known = slots[slot];
  if (known !== undefined && known.text.length === to - from && standsAt(known.text, bytes, from))
    return known;
  const text = bufferOf(bytes).toString('latin1', from, to);
  if (!printable.test(text)) return null;
  const found = { text, isName: namePattern.test(text), isHexId: hexIdPattern.test(text) };
  slots[slot] = found;
  return found;
}

function standsAt(text: string, bytes: Uint8Array, from: number): boolean {
  for (let at = 0; at < text.length; at += 1) if (text.charCodeAt(at) !== bytes[from + at]) return false;
  return true;
}

const SLOTS = 4096;
/** The last ones: names that belong together begin alike. */
const HASHED_BYTES = 4;
const slots = new Array<KnownText | undefined>(SLOTS).fill(undefined);
const printable = /^[ -~]*$/;

// Decodes the short strings of which most data consists, without a call into Node.js. No result refers to other memory.

/** Beyond this length, a call into Node decodes a string faster. */
const SHORT_LENGTH_MAX = 20;
export const NAME_LENGTH_MAX = 31;
const RECENT_NAMES = 1024;

/** A reusable array of character codes for each length. */
const codesOfLength = Array.from({ length: SHORT_LENGTH_MAX + 1 }, (_, length) =>
  new Array<number>(length).fill(0),
);
const recentNames = new Array<string>(RECENT_NAMES).fill('');

/** Returns null if the string is long, or is not ASCII. */
export function shortText(bytes: Buffer, start: number, length: number): string | null {
  if (length > SHORT_LENGTH_MAX) return null;
  const codes = codesOfLength[length] as number[];
  let all = 0;
  for (let at = 0; at < length; at += 1) {
    const code = bytes[start + at] as number;
    codes[at] = code;
    all |= code;
  }
  return all < 0x80 ? String.fromCharCode.apply(null, codes) : null;
}

/**
 * Decodes the UTF-8 of a field's name, of at most `NAME_LENGTH_MAX` bytes. Names recur, so the recent ones are kept in a table.
 * That also spares V8 the search for a property's name.
 */
export function fieldName(bytes: Buffer, start: number, length: number): string {
  const end = start + length;
  let slot = length;
  for (let at = start; at < end; at += 1) slot = (slot * 31 + (bytes[at] as number)) & (RECENT_NAMES - 1);
  const recent = recentNames[slot] as string;
  let same = 0;
  if (recent.length === length)
    while (same < length && recent.charCodeAt(same) === bytes[start + same]) same += 1;
  if (same === length && recent.length === length) return recent;
  const name = bytes.toString(undefined, start, end);
  // Only in ASCII is each character equal to its byte.
  if (Buffer.byteLength(name) === name.length) recentNames[slot] = name;
  return name;
}

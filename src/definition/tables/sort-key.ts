// Turns keys into strings whose order under `<` is that of the keys. Each character is one byte, and each
// part of a key is
//
//     a number   1, then the big-endian double with its sign bit flipped, or all bits if it is negative; -0 counts as 0
//     a string   2, then UTF-8 with 255 after each zero byte, then 0
//
// No part begins with 0 or with more than 2. The keys that extend a prefix therefore lie below the prefix
// plus 3, and an index key that is followed by 0 sorts before all its extensions. The digest covers sort
// keys, so they are part of the format.

export const KEY_BYTES_MAX = 1024;
/** Appended to a prefix, this gives the exclusive end of its range. */
export const PREFIX_END = '\x03';

/** Separates the key in an index from the key of its row. */
const SEPARATOR = 0;
const NUMBER = 1;
const STRING = 2;

/** The most common keys are their own bytes. */
const PLAIN = /^[ -~]*$/;

const SCRATCH_BYTES = 4 * KEY_BYTES_MAX;
const scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES);

/**
 * Returns null unless `key` is a string, a number other than NaN, or a list of those. Once the result has
 * been read, V8 has flattened it, and it keeps no other string alive.
 *
 * @param rowKey - For an entry of an index, the sort key of its row.
 */
export function sortKey(key: unknown, rowKey?: string): string | null {
  if (typeof key === 'string' && rowKey === undefined && PLAIN.test(key)) return `\x02${key}\x00`;
  const parts: readonly unknown[] = Array.isArray(key) ? key : [key];
  const room = roomFor(parts) + (rowKey === undefined ? 0 : 1 + rowKey.length);
  if (room === Infinity) return null;
  const bytes = room <= SCRATCH_BYTES ? scratch : Buffer.allocUnsafeSlow(room);
  let at = 0;
  for (const part of parts)
    at = typeof part === 'string' ? writeString(bytes, at, part) : writeNumber(bytes, at, part as number);
  if (rowKey !== undefined) {
    bytes[at++] = SEPARATOR;
    for (let from = 0; from < rowKey.length; from += 1) bytes[at++] = rowKey.charCodeAt(from);
  }
  return bytes.toString('latin1', 0, at);
}

/** Returns the most bytes that the parts can take, or infinity if one is invalid. */
function roomFor(parts: readonly unknown[]): number {
  let room = 0;
  for (const part of parts) {
    if (typeof part === 'string') room += 2 + 3 * part.length;
    else room += typeof part === 'number' && !Number.isNaN(part) ? 9 : Infinity;
  }
  return room;
}

function writeNumber(bytes: Buffer, from: number, value: number): number {
  bytes[from] = NUMBER;
  const end = bytes.writeDoubleBE(value === 0 ? 0 : value, from + 1);
  if (value < 0) for (let at = from + 1; at < end; at += 1) bytes[at] = ~(bytes[at] as number);
  else bytes[from + 1] = (bytes[from + 1] as number) | 0x80;
  return end;
}

function writeString(bytes: Buffer, from: number, text: string): number {
  let at = from;
  bytes[at++] = STRING;
  let ascii = 0;
  for (; ascii < text.length; ascii += 1) {
    const unit = text.charCodeAt(ascii);
    if (unit === 0 || unit > 0x7f) break;
    bytes[at++] = unit;
  }
  if (ascii < text.length)
    for (const byte of Buffer.from(text.slice(ascii))) {
      bytes[at++] = byte;
      if (byte === 0) bytes[at++] = 0xff;
    }
  bytes[at] = 0;
  return at + 1;
}

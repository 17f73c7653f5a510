// Turns the bytes of a user's file into text. UTF-8 is the only encoding, and a leading byte order mark is dropped.
import { bufferOf } from './buffer-of.ts';

/** The bytes are not UTF-8 text. The message is worded to follow the name of their file. */
export class NotUtf8 extends Error {}

/** Returns the text of a whole file. @throws NotUtf8 with the line of the first bad byte. */
export function utf8Text(bytes: Uint8Array): string {
  const text = utf8Decoder()(bytes, true);
  if (text !== null) return text;
  const lossy = bufferOf(bytes).toString();
  const at = lossy.search(/[\0\ufffd]/);
  const found = lossy[at] === '\0' ? 'a zero byte, as UTF-16 does,' : 'invalid UTF-8';
  const line = lossy.slice(0, at).replace(/[^\n]+/g, '').length + 1;
  throw new NotUtf8(`has ${found} in line ${line}: save it as UTF-8`);
}

/** Returns a function that decodes the parts of one file in their order. It returns null for a part that is not text. */
export function utf8Decoder(): (part: Uint8Array, isLast: boolean) => string | null {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  return (part, isLast) => {
    try {
      const text = decoder.decode(part, { stream: !isLast });
      // UTF-16 without a byte order mark is often valid UTF-8, in which every other character is U+0000.
      return text.includes('\0') ? null : text;
    } catch {
      return null;
    }
  };
}

import { numberPattern, scaleExactly } from '../../../../src/tooling/decimals.ts';
import { expected, type Parsed, parsed } from '../../../../src/tooling/parsed.ts';

export const sizeExpected = 'a size with its unit, such as 4096B, 256KiB or 2MiB';
export const sizePattern = `^(?:0|(${numberPattern})\\s*(?:([kKmMgG])([iI])?)?[bB])$`;

/** Parses a size into bytes. `1KiB` is 1,024 bytes, and `1kB` is 1,000. */
export function parseSize(text: string): Parsed<number> {
  const trimmed = text.trim();
  const match = new RegExp(sizePattern).exec(trimmed);
  if (match === null) return expected(sizeExpected);
  if (/[KMG]b$/.test(trimmed))
    return expected(`a size in bytes, such as ${trimmed.slice(0, -1)}B; a lower-case b can mean bits`);
  const [, number = '0', prefix = ' ', binary] = match;
  const bytes = scaleExactly(number, (binary ? 1024 : 1000) ** ' kmg'.indexOf(prefix.toLowerCase()));
  if (bytes === null) return expected('a whole number of bytes');
  return Number.isSafeInteger(bytes) ? parsed(bytes) : expected('a size of less than 8,388,608GiB');
}

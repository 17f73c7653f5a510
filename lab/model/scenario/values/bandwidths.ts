import { numberPattern } from '../../../../src/tooling/decimals.ts';
import { expected, type Parsed, parsed } from '../../../../src/tooling/parsed.ts';
import { parseSize, sizeExpected, sizePattern } from './sizes.ts';

export const bandwidthExpected = 'a bandwidth with its unit, such as 100Mbps, 1Gbit/s or 2MiB/s';

const ratePattern = `^(${numberPattern})\\s*((?:[kKmMgG][iI]?)?)(?:([bB])(?:[pP][sS]|/[sS])|[bB][iI][tT][sS]?(?:/[sS])?)$`;
export const bandwidthPattern = `${sizePattern}|${ratePattern}`;

/** Parses a bandwidth into bytes per second. In a rate, `B` means bytes, and `b` or `bit` means bits. A size is per second. */
export function parseBandwidth(text: string): Parsed<number> {
  const [rate, number, prefix = '', letter] = new RegExp(ratePattern).exec(text.trim()) ?? [];
  // `tc` reads `mbps` as megabytes, and most people as megabits.
  if (letter === 'b' && /^[mg]/.test(prefix)) {
    const start = `${number}${prefix.charAt(0).toUpperCase()}${prefix.slice(1)}`;
    return expected(
      `${start}bps for bits or ${start}B/s for bytes; in lower case, this unit can mean either`,
    );
  }
  const size = parseSize(rate === undefined ? text : `${number}${prefix}B`);
  if (!size.ok) return size.expected === sizeExpected ? expected(bandwidthExpected) : size;
  const bytes = rate === undefined || letter === 'B' ? size.value : size.value / 8;
  return bytes < 1 ? expected('at least 1B per second') : parsed(Math.round(bytes));
}

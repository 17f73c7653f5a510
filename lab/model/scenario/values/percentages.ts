import { numberPattern, scaleExactly } from '../../../../src/tooling/decimals.ts';
import { expected, type Parsed, parsed } from '../../../../src/tooling/parsed.ts';

export const percentageExpected = 'a percentage from 0% to 100% with at most one decimal, such as 5% or 0.1%';
export const percentagePattern = `^(?:0|(${numberPattern})\\s*%)$`;

/**
 * Parses a percentage into thousandths, the resolution of probabilities in the simulator: `5%` is 50, and
 * `0.1 %` is 1.
 */
export function parsePercentage(text: string): Parsed<number> {
  const match = new RegExp(percentagePattern).exec(text.trim());
  const perMille = match === null ? null : scaleExactly(match[1] ?? '0', 10);
  return perMille !== null && perMille <= 1000 ? parsed(perMille) : expected(percentageExpected);
}

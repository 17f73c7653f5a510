/** Matches a number without a sign, such as `5`, `1.5` or `.5`. */
export const numberPattern = '(?:\\d{1,12}(?:\\.\\d{1,6})?|\\.\\d{1,6})';

/**
 * Multiplies a number that matches `numberPattern` by an integer. Returns null if the product is not an integer.
 * The digits are scaled as integers, so that 1.005 times 1000 is exactly 1005.
 */
export function scaleExactly(number: string, factor: number): number | null {
  const [whole = '', fraction = ''] = number.split('.');
  const scale = 10 ** fraction.length;
  const scaled = Number(fraction) * factor;
  return scaled % scale === 0 ? Number(whole) * factor + scaled / scale : null;
}

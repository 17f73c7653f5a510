/** Returns the first position from `low` at which `holds` is true, or `end`. It must stay true from there on. */
export function firstWhere(low: number, end: number, holds: (position: number) => boolean): number {
  let first = low;
  for (let high = end; first < high;) {
    const middle = (first + high) >>> 1;
    if (holds(middle)) high = middle;
    else first = middle + 1;
  }
  return first;
}

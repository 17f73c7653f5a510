/** Returns the median. For an even number of values, returns the higher of the two middle values. */
export function median(values: readonly number[]): number {
  return percentile(Float64Array.from(values), 0.5);
}

/** Returns the value below which `fraction` of the samples lie. Sorts `samples` in place. */
export function percentile(samples: Float64Array, fraction: number): number {
  samples.sort();
  return samples[Math.min(samples.length - 1, Math.floor(samples.length * fraction))] ?? Number.NaN;
}

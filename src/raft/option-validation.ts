/** Formats any option value briefly for use in an error message. */
export function formatValue(value: unknown): string {
  if (typeof value === 'string')
    return JSON.stringify(value.length > 80 ? `${value.slice(0, 80)}...` : value);
  if (typeof value === 'symbol' || typeof value === 'function') return `a ${typeof value}`;
  if (Array.isArray(value)) return 'a list';
  return typeof value === 'object' && value !== null ? 'an object' : String(value);
}

/** Returns whether the value can be an options object: an object that is not null or an array. */
export function isOptions(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Returns one error message for each unknown property, so that a misspelled option is not silently ignored.
 */
export function unknownOptions(given: object, known: readonly string[], prefix = ''): string[] {
  const documented = known.filter((name) => name !== 'doors').join(', ');
  return Object.keys(given)
    .filter((name) => !known.includes(name))
    .map((name) => `${prefix}${name}: no such option; valid options are ${documented}`);
}

/**
 * Returns the name of the option in which the user passed the platform interfaces (clock, disk and so on):
 * `platform`, or its deprecated alias `doors`.
 */
export function platformKey(options: { readonly platform?: unknown }): 'platform' | 'doors' {
  return options.platform === undefined ? 'doors' : 'platform';
}

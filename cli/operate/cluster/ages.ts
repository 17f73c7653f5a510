const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
] as const;

/** Formats a span of time in the largest unit of which it has at least two, such as `90s` or `3h`. Clocks differ, so it may be negative. */
export function formatAge(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, length]) => ms >= 2 * length) ?? ['s', 1000];
  return `${Math.floor(Math.max(0, ms) / unitMs)}${unit}`;
}

/** A task can have a date that `Date` cannot hold. */
export function formatDate(dateMs: number): string {
  return new Date(dateMs).toJSON()?.replace(/\.\d+Z$/, 'Z') ?? `${dateMs} ms after 1970`;
}

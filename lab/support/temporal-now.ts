type Reading = (now: Temporal.Instant, zone: Temporal.TimeZoneLike) => object;

const READINGS = {
  instant: (now) => now,
  zonedDateTimeISO: (now, zone) => now.toZonedDateTimeISO(zone),
  plainDateTimeISO: (now, zone) => now.toZonedDateTimeISO(zone).toPlainDateTime(),
  plainDateISO: (now, zone) => now.toZonedDateTimeISO(zone).toPlainDate(),
  plainTimeISO: (now, zone) => now.toZonedDateTimeISO(zone).toPlainTime(),
} satisfies Record<string, Reading>;

export type TemporalClock = keyof typeof READINGS;

/** The functions of `Temporal.Now` that read the clock. */
export const TEMPORAL_CLOCKS = Object.keys(READINGS) as TemporalClock[];

/** Returns what a function of `Temporal.Now` gives while `Date.now()` is `dateMs`. The default zone is that of `Date`. */
export function temporalNow(
  name: TemporalClock,
  dateMs: number,
  zone: Temporal.TimeZoneLike = Temporal.Now.timeZoneId(),
): object {
  return READINGS[name](Temporal.Instant.fromEpochMilliseconds(Math.floor(dateMs)), zone);
}

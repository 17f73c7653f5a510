/**
 * The furthest that a clock fault sets a monotonic clock back at once.
 *
 * An administrator or NTP sets only the wall clock. The lab moves the monotonic clock too, because the core must stay safe
 * even then. But a step back delays every timer and deadline of the process by its length, so no program could recover
 * from a step of an hour in less than an hour.
 */
const STEP_BACK_MS_MAX = 5_000;

/** Divides a jump of the clocks by `byMs`, and of the date by a further `dateMs`, into the part by which both clocks move, and the rest, by which only the wall clock moves. */
export function splitJump(
  byMs: number,
  dateMs: number,
): { readonly bothMs: number; readonly wallOnlyMs: number } {
  const bothMs = Math.max(byMs, -STEP_BACK_MS_MAX);
  return { bothMs, wallOnlyMs: byMs - bothMs + dateMs };
}

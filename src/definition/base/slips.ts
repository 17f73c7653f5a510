const DAY_MS = 86_400_000;
/** As dates, these are the years 2001 and 2286. As delays, they are 31 and 317 years. */
const TIMESTAMP_MS = { from: 1e12, to: 1e13 };
/** A multiple of one of these is a delay that was meant to be endless. */
const ROUND_MS = [365 * DAY_MS, 365.25 * DAY_MS, 1e11, 2 ** 32];

export function looksLikeTimestamp(delayMs: number): boolean {
  return (
    delayMs >= TIMESTAMP_MS.from &&
    delayMs < TIMESTAMP_MS.to &&
    ROUND_MS.every((unitMs) => delayMs % unitMs !== 0)
  );
}

export function describeTimestamp(timer: string): string {
  return `the timer ${timer} got a number that looks like a timestamp. A number is a delay, and this one lasts for decades`;
}

/**
 * Collects the warnings about handlers and migrations that have succeeded, but have hardly done what was meant. They are not replicated, and
 * last until the replica restarts, as it does for the deploy of a fix.
 */
export class Slips implements Iterable<string> {
  #onAdded: (warning: string, name: string) => void = () => {};
  readonly #warnings = new Map<string, string>();

  /** @param listener - Also gets the name of the timer or the table. */
  reportTo(listener: (warning: string, name: string) => void): void {
    this.#onAdded = listener;
  }

  /** A replayed handler cannot be failed for this, because old entries must replay as they first did. */
  onTimestamp(timer: string): void {
    const remedy =
      "Subtract `stamp.time`, or pass `new Date(timestamp)` once `replicate: 'writes'` is active";
    if (!this.#warnings.has(timer)) this.#add(timer, `${describeTimestamp(timer)}. ${remedy}`, timer);
  }

  onLateLoop(table: string): void {
    const warning = `a loop over the table ${table} began after its migration had ended, and did not run. Await every async function that \`migrate\` calls`;
    if (!this.#warnings.has(warning)) this.#add(warning, warning, table);
  }

  [Symbol.iterator](): Iterator<string> {
    return this.#warnings.values();
  }

  #add(subject: string, warning: string, name: string): void {
    this.#warnings.set(subject, warning);
    this.#onAdded(warning, name);
  }
}

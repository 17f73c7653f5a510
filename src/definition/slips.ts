const DAY_MS = 86_400_000;
/** As dates, these are the years 2001 and 2286. As delays, they are 31 and 317 years. */
const TIMESTAMP_MS = { from: 1e12, to: 1e13 };
/** A multiple of one of these is a delay that was meant to be endless. */
const ROUND_MS = [365 * DAY_MS, 365.25 * DAY_MS, 1e11, 2 ** 32];

/**
 * Collects the warnings about handlers and migrations that have succeeded, but have hardly done what was meant. They are not replicated, and
 * last until the replica restarts, as it does for the deploy of a fix.
 */
export class Slips implements Iterable<string> {
  #onAdded: (warning: string) => void = () => {};
  readonly #warnings = new Map<string, string>();

  reportTo(listener: (warning: string) => void): void {
    this.#onAdded = listener;
  }

  checkDelay(timer: string, delayMs: number, takesDates: boolean): void {
    if (delayMs < TIMESTAMP_MS.from || delayMs >= TIMESTAMP_MS.to || this.#warnings.has(timer)) return;
    if (ROUND_MS.some((unitMs) => delayMs % unitMs === 0)) return;
    const remedy = takesDates
      ? 'To wait for that moment, pass `new Date(timestamp)`'
      : "Subtract `stamp.time`, or pass `new Date(timestamp)` once `replicate: 'writes'` is active";
    const warning = `the timer ${timer} got a number that looks like a timestamp. A number is a delay, so it waits for decades. ${remedy}`;
    this.#add(timer, warning);
  }

  onLateLoop(table: string): void {
    const warning = `a loop over the table ${table} began after its migration had ended, and did not run. Await every async function that \`migrate\` calls`;
    if (!this.#warnings.has(warning)) this.#add(warning, warning);
  }

  [Symbol.iterator](): Iterator<string> {
    return this.#warnings.values();
  }

  #add(subject: string, warning: string): void {
    this.#warnings.set(subject, warning);
    this.#onAdded(warning);
  }
}

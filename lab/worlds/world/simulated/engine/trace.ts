/** A ring buffer of the most recent steps of a run, for diagnosing a failure. */
export class Trace {
  readonly #lines: string[] = [];
  readonly #timesUs: number[] = [];
  readonly #capacity: number;
  #recorded = 0;

  constructor(capacity: number) {
    if (!Number.isSafeInteger(capacity) || capacity < 1) {
      throw new RangeError(`a trace must keep at least one line, got ${capacity}`);
    }
    this.#capacity = capacity;
  }

  record(atUs: number, line: string): void {
    const slot = this.#recorded % this.#capacity;
    this.#lines[slot] = line;
    this.#timesUs[slot] = atUs;
    this.#recorded += 1;
  }

  /** Returns the lines oldest first, each prefixed with its time in seconds. */
  lines(): string[] {
    const first = this.#recorded > this.#capacity ? this.#recorded - this.#capacity : 0;
    const lines: string[] = [];
    for (let i = first; i < this.#recorded; i++) {
      const slot = i % this.#capacity;
      lines.push(`${seconds(this.#timesUs[slot] ?? 0)} ${this.#lines[slot] ?? ''}`);
    }
    return lines;
  }
}

/** Formats microseconds as seconds with six decimals, using integer arithmetic. */
export function seconds(us: number): string {
  const wholeSeconds = (us - (us % 1_000_000)) / 1_000_000;
  return `${wholeSeconds}.${String(us % 1_000_000).padStart(6, '0')}s`;
}

import type { Machine } from './machine.ts';

/** The minimum time between progress updates: `REDRAW_MS` on a terminal, `REPEAT_MS` otherwise. */
const REDRAW_MS = 100;
const REPEAT_MS = 10_000;

/**
 * A one-line progress indicator. On a terminal it is redrawn in place; otherwise it is printed periodically.
 * Clear it before printing anything else.
 */
export class LiveLine {
  readonly #machine: Machine;
  #lastMs: number;
  #drawn = false;

  constructor(machine: Machine) {
    this.#machine = machine;
    this.#lastMs = machine.now();
  }

  /** Shows the text immediately, to announce a new task. */
  begin(text: string): void {
    this.#lastMs = this.#machine.now();
    this.#show(text);
  }

  /**
   * Shows the text if an update is due. `text` is called only then, because progress is reported far more
   * often than it is shown.
   */
  update(text: () => string): void {
    const now = this.#machine.now();
    if (now - this.#lastMs < (this.#machine.liveColumns === null ? REPEAT_MS : REDRAW_MS)) return;
    this.#lastMs = now;
    this.#show(text());
  }

  clear(): void {
    if (this.#drawn) this.#machine.complain('\r\x1b[K');
    this.#drawn = false;
  }

  #show(text: string): void {
    const columns = this.#machine.liveColumns;
    if (columns === null) {
      this.#machine.complain(`${text}\n`);
      return;
    }
    // A line as wide as the terminal would wrap, and could then not be overwritten.
    this.#machine.complain(`\r\x1b[K${text.slice(0, columns - 1)}`);
    this.#drawn = true;
  }
}

import { printable } from '../src/platform/printable.ts';
import { shortened } from '../src/tooling/table.ts';
import type { CliEnvironment } from './environment.ts';

/** The minimum time between progress updates: `REDRAW_MS` on a terminal, `REPEAT_MS` otherwise. */
const REDRAW_MS = 100;
const REPEAT_MS = 10_000;

/**
 * A one-line progress indicator. On a terminal it is redrawn in place; otherwise it is printed periodically.
 * Clear it before printing anything else.
 */
export class ProgressLine {
  readonly #env: CliEnvironment;
  #lastMs: number;
  #isVisible = false;

  constructor(env: CliEnvironment) {
    this.#env = env;
    this.#lastMs = env.now();
  }

  /** Shows the text immediately, to announce a new task. */
  begin(text: string): void {
    this.#lastMs = this.#env.now();
    this.#show(text);
  }

  /**
   * Shows a new progress text, unless the previous one was shown too recently. `text` is a function so that
   * it is computed only when shown, because progress is reported far more often than that.
   */
  update(text: () => string): void {
    const now = this.#env.now();
    if (now - this.#lastMs < (this.#env.terminalColumns === null ? REPEAT_MS : REDRAW_MS)) return;
    this.#lastMs = now;
    this.#show(text());
  }

  clear(): void {
    if (this.#isVisible) this.#env.printError('\r\x1b[K');
    this.#isVisible = false;
  }

  #show(given: string): void {
    const text = printable(given);
    const columns = this.#env.terminalColumns;
    if (columns === null) {
      this.#env.printError(`${text}\n`);
      return;
    }
    // A line as wide as the terminal would wrap, and could then not be overwritten.
    this.#env.printError(`\r\x1b[K${shortened(text, columns - 1)}`);
    this.#isVisible = true;
  }
}

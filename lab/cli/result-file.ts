import { formatResultsJson } from '../report/json.ts';
import { formatResultsJunit } from '../report/junit.ts';
import { type DrawnRun, formatPage } from '../report/page.ts';
import type { RunResult } from '../report/run-result.ts';
import { FileRefused, type Machine, type PreparedFile } from './machine.ts';

const formats = { '--json': formatResultsJson, '--junit': formatResultsJunit, '--report': formatPage };

/**
 * An output file for the results of `kontiki run`, in JSON, JUnit XML or HTML. It is prepared before the runs
 * and written after them.
 */
export class ResultFile {
  readonly #option: keyof typeof formats;
  readonly #file: PreparedFile;

  private constructor(option: keyof typeof formats, file: PreparedFile) {
    this.#option = option;
    this.#file = file;
  }

  /**
   * Prepares the file; `-` means stdout. If the file cannot be written, appends a message to `problems` and
   * returns null.
   */
  static prepare(
    option: keyof typeof formats,
    path: string,
    { scenarios, machine, mistakes }: { scenarios: readonly string[]; machine: Machine; mistakes: string[] },
  ): ResultFile | null {
    if (scenarios.includes(path)) {
      mistakes.push(
        `${option} ${path}: this file is one of the scenarios to run and would be overwritten; choose another file`,
      );
      return null;
    }
    if (path === '-') {
      return new ResultFile(option, { commit: (text) => machine.print(text), abandon() {} });
    }
    try {
      return new ResultFile(option, machine.prepareFile(path));
    } catch (error) {
      if (!(error instanceof FileRefused)) throw error;
      mistakes.push(`${option} ${error.message}`);
      return null;
    }
  }

  /** Writes the results. Returns an error message on failure, and null on success. */
  write(results: readonly RunResult[], drawn: DrawnRun | null): string | null {
    try {
      this.#file.commit(formats[this.#option](results, drawn));
      return null;
    } catch (error) {
      if (!(error instanceof FileRefused)) throw error;
      return `${this.#option} ${error.message}`;
    }
  }

  /** Discards the temporary file. Does nothing after `write`. */
  abandon(): void {
    this.#file.abandon();
  }
}

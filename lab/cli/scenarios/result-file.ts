import { formatResultsJson } from '../../report/json.ts';
import { formatResultsJunit } from '../../report/junit.ts';
import { formatPage, type RecordedRun } from '../../report/page/page.ts';
import type { RunResult } from '../../world/results/run-result.ts';
import { type CliEnvironment, FileRefused, type PreparedFile } from '../environment.ts';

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
    { scenarios, env, problems }: { scenarios: readonly string[]; env: CliEnvironment; problems: string[] },
  ): ResultFile | null {
    if (scenarios.includes(path)) {
      problems.push(
        `${option} ${path}: this file is one of the scenarios to run and would be overwritten; choose another file`,
      );
      return null;
    }
    if (path === '-') {
      return new ResultFile(option, { commit: (text) => env.print(text), abandon() {} });
    }
    try {
      return new ResultFile(option, env.prepareFile(path));
    } catch (error) {
      if (!(error instanceof FileRefused)) throw error;
      problems.push(`${option} ${error.message}`);
      return null;
    }
  }

  /** Writes the results. Returns an error message on failure, and null on success. */
  write(results: readonly RunResult[], recorded: RecordedRun | null): string | null {
    try {
      this.#file.commit(formats[this.#option](results, recorded));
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

import type { ComparedRuns } from '../../../lab/reports/report/comparison/figures.ts';
import { formatResultsJson } from '../../../lab/reports/report/json.ts';
import { formatResultsJunit } from '../../../lab/reports/report/junit.ts';
import { formatPage, type RecordedRun } from '../../../lab/reports/report/page/page.ts';
import type { RunResult } from '../../../lab/worlds/world/results/run-result.ts';
import { type CliEnvironment, FileRefused, type PreparedFile } from '../../environment.ts';

const formats = { '--json': formatResultsJson, '--junit': formatResultsJunit, '--report': formatPage };

/**
 * An output file for the results of `kontiki run`, in JSON, JUnit XML or HTML. It is prepared before the runs
 * and written after them.
 */
export interface ResultFile extends Pick<PreparedFile, 'abandon'> {
  /** Writes the results. Returns an error message on failure, and null on success. */
  write(
    results: readonly RunResult[],
    recorded: RecordedRun | null,
    compared: readonly ComparedRuns[],
    command: string,
  ): string | null;
}

/** Prepares a result file; `-` means stdout. Returns an error message if the file cannot be written. */
export function prepareResultFile(
  option: keyof typeof formats,
  path: string,
  env: CliEnvironment,
): ResultFile | string {
  const messageFor = (error: unknown): string => {
    if (!(error instanceof FileRefused)) throw error;
    return `${option} ${error.message}`;
  };
  let file: PreparedFile;
  try {
    file = path === '-' ? { commit: (text) => env.print(text), abandon() {} } : env.prepareFile(path);
  } catch (error) {
    return messageFor(error);
  }
  return {
    write(results, recorded, compared, command) {
      try {
        file.commit(formats[option](results, recorded, compared, command));
        return null;
      } catch (error) {
        return messageFor(error);
      }
    },
    abandon: () => file.abandon(),
  };
}

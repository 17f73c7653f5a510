import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { printable } from '../../../src/platform/printable.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { InspectionRefused } from '../../../src/storage/errors.ts';
import type { ReadingOptions } from '../../../src/storage/offline/stopped-directory.ts';
import { formatCount } from '../../../src/tooling/quantities.ts';
import { type CliEnvironment, interruptible, messageOf } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { ProgressLine } from '../../progress-line.ts';
import { scratchFolder } from '../../scratch-folder.ts';
import { storageOf } from './service.ts';

/** The result of reading one data directory: a value, or the reason why the directory could not be read. */
export type ReadResult<T> =
  | { readonly directory: string; readonly refused: null; readonly value: T }
  | { readonly directory: string; readonly refused: InspectionRefused };

/**
 * Reads data directories one after another, continuing even if one is refused (for example because it is in
 * use). Calls `onResult` for each directory, and `onFinished` with all results.
 *
 * @returns Exit code 2 if any directory was refused, otherwise the code that `onFinished` returns.
 */
export async function readOnlyCommand<T>(
  directories: readonly string[],
  env: CliEnvironment,
  context: {
    readonly read: (directory: string, options: ReadingOptions) => Promise<T>;
    readonly onResult?: (read: ReadResult<T>) => void;
    readonly onFinished: (results: readonly ReadResult<T>[]) => ExitCode;
  },
): Promise<ExitCode> {
  const scratch = scratchFolder(
    tmpdir(),
    'kontiki-copy-',
    'temporary copies of the data (set TMPDIR, or TEMP on Windows, to choose another location)',
  );
  const progressLine = new ProgressLine(env);
  const results: ReadResult<T>[] = [];
  let currentDirectory = '';
  return interruptible(env, async (signal) => {
    try {
      for (const directory of directories.map(storageOf)) {
        currentDirectory = directory;
        const read = await context
          .read(directory, {
            platform: nodeStoragePlatform(),
            scratch: join(scratch, 'copy'),
            signal,
            onProgress: ({ doing, done, all }) =>
              progressLine.update(
                () => `${directory}: ${doing}: ${formatCount(done)} of ${formatCount(all)}`,
              ),
          })
          .then(
            (value): ReadResult<T> => ({ directory, refused: null, value }),
            (error: unknown): ReadResult<T> => {
              if (!(error instanceof InspectionRefused)) throw error;
              return { directory, refused: error };
            },
          );
        progressLine.clear();
        results.push(read);
        if (read.refused !== null) env.printError(`${printable(read.refused.message)}\n`);
        context.onResult?.(read);
      }
      const code = context.onFinished(results);
      return results.some(({ refused }) => refused !== null) ? exitCode.badInput : code;
    } catch (error) {
      progressLine.clear();
      if (signal.aborted) {
        env.printError('Interrupted.\n');
        return exitCode.interrupted;
      }
      env.printError(`${currentDirectory}: ${messageOf(error)}\n`);
      return exitCode.machineFailed;
    } finally {
      rmSync(scratch, { recursive: true, force: true });
    }
  });
}

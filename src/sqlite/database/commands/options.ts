import type { WorkLimits } from '../../../platform/processes.ts';
import { anInteger, expecting, isText, type OptionTable } from '../../../raft/option-validation.ts';
import { type SqliteOptions, sqliteOptions } from '../../base/options.ts';

export interface SqlDatabaseOptions
  extends Pick<SqliteOptions<never, unknown, never, unknown>, 'directory' | 'migrations'> {
  /**
   * The name or absolute path of the driver's module: `node:sqlite` (the default), `better-sqlite3`, or your own
   * module that exports `connect(path)`, for example to define SQL functions. The child processes load it too.
   */
  readonly driver?: string | undefined;
  /** How long a query may run before its process is killed. Default: 5,000. */
  readonly queryTimeoutMs?: number | undefined;
  /** The most query processes, each of which runs one query at a time. Default: 4. */
  readonly queryProcessesMax?: number | undefined;
  /** How long the trial of a write may run. Default: 45% of the call's timeout, because the write then runs again. */
  readonly writeTimeoutMs?: number | undefined;
  /** How much memory a query, or the trial of a write, may add to its process. Default: 256 MiB. */
  readonly memoryBytesMax?: number | undefined;
}

export const databaseOptions: OptionTable<SqlDatabaseOptions> = {
  directory: sqliteOptions.directory as never,
  migrations: sqliteOptions.migrations as never,
  driver: expecting('the name or path of a module', isText),
  queryTimeoutMs: anInteger(1, 2 ** 31 - 1),
  queryProcessesMax: anInteger(1),
  writeTimeoutMs: anInteger(1, 2 ** 31 - 1),
  memoryBytesMax: anInteger(16 * 1024 * 1024),
};

const MEMORY_BYTES_MAX = 256 * 1024 * 1024;
/** The part of a call's time that its trial may take. */
export const TRIAL_SHARE = 0.45;
/** A retry can arrive with almost no time left, and that is no reason to kill the writer. */
const TRIAL_MS_MIN = 500;

export function queryLimits(options: SqlDatabaseOptions): WorkLimits {
  return { timeMs: options.queryTimeoutMs ?? 5000, memoryBytes: options.memoryBytesMax ?? MEMORY_BYTES_MAX };
}

export function writeLimits(options: SqlDatabaseOptions, timeoutMs: number): WorkLimits {
  const timeMs = options.writeTimeoutMs ?? Math.max(TRIAL_MS_MIN, Math.round(TRIAL_SHARE * timeoutMs));
  return { ...queryLimits(options), timeMs };
}

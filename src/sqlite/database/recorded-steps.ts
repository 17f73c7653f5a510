// Reads how many migrations an imported file has had. With too low a number, the cluster would run some of them again.
// With too high a number, it would skip the next ones.
import { type DriverConnection, prepare } from '../base/driver.ts';

export const STEPS_MAX = 0xffff;

export interface RecordedSteps {
  /** The journal table, or `user_version`. */
  readonly source: string;
  readonly count: number;
}

type Row = Readonly<Record<string, unknown>>;

/** Returns the number of steps that a row stands for. NaN means that the journal is no plain list of applied steps. */
type StepsOf = (row: Row) => number;

/** The tables in which migration tools record their steps. */
const JOURNALS: Readonly<Record<string, StepsOf>> = {
  __drizzle_migrations: () => 1,
  __diesel_schema_migrations: () => 1,
  _prisma_migrations: (row) => (row.rolled_back_at ? 0 : row.finished_at ? 1 : Number.NaN),
  // dbmate has a row for each step. golang-migrate, which has the column `dirty`, keeps only the latest.
  schema_migrations: (row) => ('dirty' in row ? Number.NaN : 1),
  // A baseline stands for any number of steps, and a repeatable step has a row without a version for each run.
  flyway_schema_history: (row) => (row.type === 'SQL' && row.version && row.success ? 1 : Number.NaN),
  // All steps of Kysely are programs, and any step of goose can be one. A folder's programs are not among `migrations`.
  kysely_migration: () => Number.NaN,
  goose_db_version: () => Number.NaN,
};

/** @throws Error unless the file records the number, and all of its records agree. */
export function recordedSteps(database: DriverConnection): RecordedSteps {
  const records = recordsIn(database);
  const [first] = records;
  if (first === undefined) throw unknownSteps('it has tables, but no journal of its migrations');
  for (const { source, count } of records) {
    if (!(count >= 1 && count <= STEPS_MAX))
      throw unknownSteps(`its ${source} does not show how many SQL migrations it has had`);
    if (count !== first.count)
      throw unknownSteps(`its ${first.source} counts ${first.count} migrations, but its ${source} ${count}`);
  }
  return first;
}

function recordsIn(database: DriverConnection): RecordedSteps[] {
  const records: RecordedSteps[] = [];
  for (const [source, stepsOf] of Object.entries(JOURNALS)) {
    if (prepare(database, 'SELECT 1 FROM sqlite_schema WHERE name = ?').get(source) === undefined) continue;
    const rows = prepare(database, `SELECT * FROM ${source}`).all();
    records.push({ source, count: rows.reduce((sum, row) => sum + stepsOf(row), 0) });
  }
  // `kontiki sql-export` counts the steps here, as programs without a tool usually do.
  const count = Number(prepare(database, 'SELECT * FROM pragma_user_version').get()?.user_version);
  return count === 0 ? records : [...records, { source: 'user_version', count }];
}

function unknownSteps(why: string): Error {
  return new Error(
    `${why}: set --migrated (version) to the number of steps of \`migrations\` that it has had, or to 1 if you do not use that option`,
  );
}

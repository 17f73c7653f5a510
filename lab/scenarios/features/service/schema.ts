import { listOf, stepsInFolder } from '../../../../src/sqlite/migrations/steps/folder.ts';
import type { ServiceRelease } from '../../../model/scenario/feature-specs.ts';

export const BALANCES: readonly number[] = [50, 50, 50];

const ACCOUNT = 'id INTEGER PRIMARY KEY, balance CHECK (balance >= 0)';
const TRIGGER = `CREATE TRIGGER moves AFTER INSERT ON transfers BEGIN
  INSERT INTO search VALUES (new.name);
  UPDATE accounts SET balance = balance + new.amount * ((id = new.target) - (id = new.source)) WHERE new.kind = 'execute';
END`;
const INITIAL = `CREATE TABLE accounts (${ACCOUNT});
  INSERT INTO accounts VALUES ${BALANCES.map((balance, id) => `(${id}, ${balance})`)};
  CREATE TABLE transfers (position INTEGER PRIMARY KEY, name, kind, source REFERENCES accounts ON DELETE CASCADE, target,
    amount, time DEFAULT (unixepoch('subsec') * 1000), token DEFAULT (hex(randomblob(8))));
  CREATE TABLE tally (number, token);
  CREATE TABLE registers (key TEXT PRIMARY KEY, value);
  CREATE TABLE migration_runs (number);
  CREATE VIRTUAL TABLE search USING fts5 (name); ${TRIGGER}`;
/** This rebuilds the parent table of the transfers, and so would delete them if foreign keys stayed on. */
const REBUILD = `CREATE TABLE rebuilt (${ACCOUNT}, opened DEFAULT CURRENT_TIMESTAMP, pin DEFAULT (random()));
  INSERT INTO rebuilt (id, balance) SELECT id, balance FROM accounts;
  DROP TRIGGER moves; DROP TABLE accounts; ALTER TABLE rebuilt RENAME TO accounts; ${TRIGGER}`;

/** The number that a doubtful file records if it runs. */
export const DOUBTFUL = 0;
const UNDO = '\n-- Rollback\nDROP TABLE IF EXISTS draft';
/** The number that the second of the initial files records. */
export const SEED = -1;
export const INITIAL_FILES = 2;

const record = (number: number): string => `INSERT INTO migration_runs VALUES (${number});`;
const NEVER = record(DOUBTFUL);

/** The texts of a folder's files by their names. Null deletes a file. */
type Files = Record<string, string | null>;

/** Half of the runs have this form of the mistake `undo`. */
const UNDO_UNDER_WARNING: Files = {
  '005_draft.sql': `${NEVER} CREATE TABLE draft (name);\n-- Rollback (irreversible!)\nDROP TABLE draft`,
};

const MISTAKES: Readonly<Record<NonNullable<ServiceRelease['doubtful']>, Files>> = {
  undo: { '005_draft.sql': `${NEVER}${UNDO}` },
  copy: { '000_initial copy.sql': NEVER },
  space: { '005_draft.sql': `${NEVER} CREATE TABLE draft (\u00a0name)` },
  failing: { '005_draft.sql': `${NEVER} UPDATE accounts SET balance = -1` },
  'time-zone': { '005_draft.sql': `${NEVER} CREATE TABLE zoned (at DEFAULT (datetime('now', 'localtime')))` },
  squash: { '000_seed.sql': null, '000_squash.sql': `${record(SEED)} ${NEVER}` },
  renumbered: { '000_seed.sql': NEVER, '999_seed.sql': record(SEED) },
};
export const mistakes = Object.keys(MISTAKES) as (keyof typeof MISTAKES)[];

/** The extra files that each migration tool adds to a folder. None of them may run. */
const LAYOUTS: readonly ((names: readonly string[]) => Files)[] = [
  () => ({ '000_seed_down.sql': NEVER, '000_undo_all.sql': NEVER, '000_script.js': '' }),
  () => ({
    '000_initial.sql': `-- +goose Up\n${INITIAL};\n-- +goose Down\n${NEVER}`,
    '000_seed.down.sql': NEVER,
  }),
  () => ({
    '000_initial.sql': `-- migrate:up\n${INITIAL};\n-- migrate:down\n${NEVER}`,
    '.hidden.sql': NEVER,
  }),
  (names) => ({
    'meta/_journal.json': JSON.stringify({
      entries: names.map((name) => ({ tag: name.replace('.sql', '') })),
    }),
    '001_unlisted.sql': NEVER,
  }),
];

/**
 * Returns the migrations of a release, as if read from a folder. Each records that it has run, and could run twice.
 *
 * @param seed - Chooses the tool whose layout the folder has.
 */
export function migrationsOf(
  { migrations, renamed, doubtful }: ServiceRelease,
  seed: number,
): readonly string[] {
  const files: Files = {
    '000_initial.sql': INITIAL,
    '000_seed.sql': record(SEED),
    ...(doubtful === 'undo' && seed % 2 === 1 ? UNDO_UNDER_WARNING : doubtful && MISTAKES[doubtful]),
  };
  for (const number of migrations) {
    const prefix = String(number).padStart(3, '0');
    const statements = `${record(number)} ${number % 2 === 0 ? REBUILD : ''}`;
    const sql = number % 6 === 0 ? `COMMIT; ${statements}; BEGIN` : statements;
    files[`${prefix}_${renamed ? 'renamed' : 'step'}.sql`] =
      number % 7 === 0 ? `${confirmationsOf(prefix)}${sql};${UNDO}` : sql;
  }
  const names = (): string[] =>
    Object.keys(files)
      .filter((name) => files[name] !== null)
      .sort();
  Object.assign(files, LAYOUTS.at(seed % LAYOUTS.length)?.(names()));
  return listOf(stepsInFolder(names(), (name) => Buffer.from(files[name] as string))) as string[];
}

/** Confirms both names of a file, so that a rename leaves its text unchanged. */
function confirmationsOf(prefix: string): string {
  return ['step', 'renamed'].map((title) => `-- kontiki: run ${prefix}_${title}.sql as written\n`).join('');
}

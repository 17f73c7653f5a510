import { listOf, stepsInFolder } from '../../../src/sqlite/migrations/folder.ts';
import type { ServiceRelease } from '../../scenario/feature-specs.ts';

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
const DOUBTFUL_FILES = {
  undo: ['005_draft.sql', UNDO],
  copy: ['000_initial copy.sql', ''],
  space: ['005_draft.sql', 'CREATE TABLE draft (\u00a0name)'],
} as const;

/** Returns the migrations of a release, as if read from a folder. Each records that it has run, and could run twice. */
export function migrationsOf({ migrations, renamed, doubtful }: ServiceRelease): readonly string[] {
  const files = new Map([['000_initial.sql', INITIAL]]);
  for (const number of migrations) {
    const prefix = String(number).padStart(3, '0');
    const name = `${prefix}_${renamed ? 'renamed' : 'step'}.sql`;
    const sql = `INSERT INTO migration_runs VALUES (${number}); ${number % 2 === 0 ? REBUILD : ''}`;
    files.set(name, number % 7 === 0 ? `${confirmationsOf(prefix)}${sql};${UNDO}` : sql);
  }
  if (doubtful !== undefined) {
    const [name, sql] = DOUBTFUL_FILES[doubtful];
    files.set(name, `INSERT INTO migration_runs VALUES (${DOUBTFUL}); ${sql}`);
  }
  return listOf(
    stepsInFolder([...files.keys()], (name) => Buffer.from(files.get(name) as string)),
  ) as string[];
}

/** Confirms both names of a file, so that a rename leaves its text unchanged. */
function confirmationsOf(prefix: string): string {
  return ['step', 'renamed'].map((title) => `-- kontiki: run ${prefix}_${title}.sql as written\n`).join('');
}

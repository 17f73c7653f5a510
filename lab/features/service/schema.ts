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
  CREATE TABLE migration_runs (number);
  CREATE VIRTUAL TABLE search USING fts5 (name); ${TRIGGER}`;
/** This rebuilds the parent table of the transfers, and so would delete them if foreign keys stayed on. */
const REBUILD = `CREATE TABLE rebuilt (${ACCOUNT}, opened DEFAULT CURRENT_TIMESTAMP, pin DEFAULT (random()));
  INSERT INTO rebuilt (id, balance) SELECT id, balance FROM accounts;
  DROP TRIGGER moves; DROP TABLE accounts; ALTER TABLE rebuilt RENAME TO accounts; ${TRIGGER}`;

/** Returns the migrations of a release, as if read from a folder. Each records that it has run, and could run twice. */
export function migrationsOf({ migrations, renamed }: ServiceRelease): readonly string[] {
  const files = new Map([['000_initial.sql', INITIAL]]);
  for (const number of migrations) {
    const name = `${String(number).padStart(3, '0')}_${renamed ? 'renamed' : 'step'}.sql`;
    files.set(name, `INSERT INTO migration_runs VALUES (${number}); ${number % 2 === 0 ? REBUILD : ''}`);
  }
  return listOf(
    stepsInFolder([...files.keys()], (name) => Buffer.from(files.get(name) as string)),
  ) as string[];
}

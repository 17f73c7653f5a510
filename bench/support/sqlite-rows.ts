import { connectSqlite } from './sqlite-driver.ts';

/** The table of the `disk-state` benchmark, both replicated and local. */
export const SCHEMA = 'CREATE TABLE entries (id INTEGER PRIMARY KEY, value BLOB)';
export const INSERT = 'INSERT INTO entries (value) VALUES (?)';
export const VALUE_BYTES = 256;

/** Returns the rate of durable single-row inserts into a local database, in WAL mode with `synchronous=FULL`. */
export function measureLocalInserts(path: string, seconds: number): number {
  const connection = connectSqlite(path);
  try {
    connection.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL');
    connection.exec(SCHEMA.replace('TABLE', 'TABLE IF NOT EXISTS'));
    const insert = connection.prepare(INSERT);
    const value = new Uint8Array(VALUE_BYTES).fill(120);
    // The first thousand commits extend the WAL, which makes their syncs slower than later ones.
    for (let count = 0; count < 1000; count += 1) insert.run(value);
    const endAt = performance.now() + seconds * 1000;
    let count = 0;
    for (; performance.now() < endAt; count += 1) insert.run(value);
    return count / seconds;
  } finally {
    connection.close();
  }
}

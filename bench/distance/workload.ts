// The schema and the statements that every system of the `distance` benchmark runs.

export const OPERATIONS = ['insert', 'named', 'update', 'transaction', 'guarded', 'writes'] as const;
export type Operation = (typeof OPERATIONS)[number];

export const CALLERS = 16;
export const USER_COUNT = 10_000;
/** The share of transactions in `writes` is one in this many calls. The others are inserts. */
export const MIX = 10;
export const TEXT: string = 'x'.repeat(100);

export const SELECT = 'SELECT id, visits FROM users WHERE name = ?';
export const INSERT = 'INSERT INTO posts (author, text) VALUES (?, ?) RETURNING id';
/** `named` alternates between these two spellings of `INSERT`. */
export const NUMBERED_INSERT = 'INSERT INTO posts (author, text) VALUES ($1, $2) RETURNING id';
export const NAMED_INSERT = 'INSERT INTO posts (author, text) VALUES (:author, :text) RETURNING id';
export const INCREMENT = 'UPDATE users SET visits = visits + 1 WHERE id = ? RETURNING *';
export const SET = 'UPDATE users SET visits = ? WHERE id = ?';
/** Violates `NOT NULL` if the row has changed since it was read. */
export const GUARDED_SET = 'UPDATE users SET visits = CASE visits WHEN ? THEN ? END WHERE id = ?';

export function schemaWith(serialType: string): string {
  return `CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT UNIQUE, visits INTEGER NOT NULL);
    CREATE TABLE posts (id ${serialType} PRIMARY KEY, author INTEGER REFERENCES users, text TEXT);
    WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < ${USER_COUNT}) INSERT INTO users SELECT i, 'u' || i, 0 FROM c`;
}

/** A server listens on `near`, and the other servers reach it through the delayed link on `far`. */
export interface Link {
  readonly near: number;
  readonly far: number;
}

export interface Rate {
  /** Only the calls that have succeeded. */
  readonly perSecond: number;
  readonly failed: number;
}

/** Three servers, each with `CALLERS` callers. */
export interface System {
  start(links: readonly Link[]): Promise<void>;
  /** Returns the rate of each server, or none if the system lacks the operation. */
  measure(operation: Operation, seconds: number): Promise<Rate[]>;
  close(): Promise<void>;
}

// The table of the `service` benchmark. programs/dqlite.go has the same one.
export const USERS = `CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT UNIQUE, visits INTEGER);
  WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) INSERT INTO users SELECT i, 'u' || i, 0 FROM n`;
export const SELECT_USER = 'SELECT * FROM users WHERE name = ?';
export const UPDATE_USER = 'UPDATE users SET visits = ? WHERE id = ?';

let calls = 0;

/** Visits all names in a scattered order. */
export function anyName(): string {
  calls += 1;
  return `u${1 + ((calls * 383) % 1000)}`;
}

import { afterAll, expect, it } from 'vitest';
import { connectSqlite } from '../../../bench/support/sqlite-driver.ts';
import { functionsCalledBy, weightOf } from '../../../src/sqlite/database/writer/bytecode.ts';
import { Determinism } from '../../../src/sqlite/rules/determinism.ts';

const db = connectSqlite(':memory:');
afterAll(() => db.close());
db.exec(`PRAGMA foreign_keys = ON;
  CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT UNIQUE, n INTEGER CHECK (n >= 0), at DEFAULT CURRENT_TIMESTAMP);
  CREATE INDEX by_n ON t (n);
  CREATE TABLE pairs (a TEXT, b TEXT, v ANY, PRIMARY KEY (a, b)) WITHOUT ROWID, STRICT;
  CREATE TABLE parent (id INTEGER PRIMARY KEY AUTOINCREMENT, v);
  CREATE TABLE child (parent REFERENCES parent ON DELETE CASCADE);
  CREATE TABLE orders (id INTEGER PRIMARY KEY, parent REFERENCES parent);
  CREATE TABLE items (order_id INTEGER REFERENCES orders);
  CREATE TABLE carts (id INTEGER PRIMARY KEY, parent REFERENCES parent);
  CREATE TABLE indexed_items (cart INTEGER REFERENCES carts);
  CREATE INDEX by_cart ON indexed_items (cart);
  CREATE TABLE owners (id INTEGER PRIMARY KEY);
  CREATE TABLE pets (owner INTEGER REFERENCES owners DEFERRABLE INITIALLY DEFERRED);
  CREATE TABLE padded (v, pad DEFAULT (zeroblob(400000000)));
  CREATE TABLE watched (v);
  CREATE TRIGGER watch AFTER INSERT ON watched BEGIN UPDATE t SET name = hex(name); END;
  CREATE VIRTUAL TABLE words USING fts5 (text);
  CREATE VIEW endless AS WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n FROM s) SELECT n FROM s`);
new Determinism(db, db);

it.each([
  'INSERT INTO t (n) VALUES (?)',
  'INSERT INTO t (name, n) VALUES (?, 1), (lower(?), 2) RETURNING *',
  'INSERT INTO t (name) VALUES (?) ON CONFLICT (name) DO UPDATE SET n = n + 1',
  'UPDATE t SET n = n - ? WHERE id = ? AND n > 0',
  'UPDATE t SET n = ? WHERE name = ?',
  'DELETE FROM t WHERE id IN (?, ?, ?)',
  'REPLACE INTO pairs VALUES (?, ?, ?)',
  'UPDATE pairs SET v = ? WHERE a = ? AND b = ?',
  'INSERT INTO parent (v) VALUES (?)',
  'INSERT INTO child VALUES (?)',
  'INSERT INTO parent (v) VALUES (?), (?)',
  'INSERT INTO carts (parent) VALUES (?), (?)',
  'DELETE FROM t WHERE id = 1 RETURNING *',
])('%s is small', (sql) => {
  expect(weightOf(db, sql, [])).toBeGreaterThan(0);
});

it.each([
  'DELETE FROM t',
  'UPDATE t SET name = NULL WHERE n = ?',
  'DELETE FROM pairs WHERE a = ?',
  'UPDATE t SET name = name || name WHERE id = 1',
  'DELETE FROM t WHERE id IN endless',
  'DELETE FROM parent WHERE id = 1',
  'REPLACE INTO parent VALUES (1, 1)',
  'INSERT INTO padded (v) VALUES (1)',
  'INSERT INTO watched VALUES (1)',
  'INSERT INTO words VALUES (1)',
  'INSERT INTO missing VALUES (1)',
  'INSERT INTO t (n) VALUES (abs(1))',
  'DROP TABLE t',
  'INSERT INTO orders (parent) VALUES (?), (?)',
  'INSERT INTO owners VALUES (?)',
])('%s is tried, if the user has redefined abs()', (sql) => {
  expect(weightOf(db, sql, ['abs'])).toBeNull();
});

it('a statement is not weighed if its parameters and its text already exceed the bound on copies', () => {
  const insert = (length: number): string =>
    `INSERT INTO pairs VALUES ${'(?, ?, ?), '.repeat(99)}(?, ?, ?) -- ${'x'.repeat(length)}`;
  expect(weightOf(db, insert(50_000), [])).toBeGreaterThan(300);
  expect(weightOf(db, insert(60_000), [])).toBeNull();
});

it('finds the functions of triggers and of new indexes, and takes no table for one', () => {
  expect(functionsCalledBy(db, 'INSERT INTO watched (v) SELECT 1; CREATE INDEX i ON t (Slug(name))')).toEqual(
    ['hex', 'slug'],
  );
});

it.each([
  'INSERT INTO child SELECT n FROM (SELECT n, hex(name) FROM t)',
  'DELETE FROM child WHERE EXISTS (SELECT hex(name) FROM t)',
  'CREATE TABLE joined AS SELECT n FROM t JOIN pairs ON hex(name) = a',
])('finds the function in %s', (sql) => {
  expect(functionsCalledBy(db, sql)).toContain('hex');
});

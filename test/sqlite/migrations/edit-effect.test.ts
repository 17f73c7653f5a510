import { describe, expect, it } from 'vitest';
import { sqliteDriverName } from '../../../bench/support/sqlite-driver.ts';
import { DEFAULT_DRIVER, loadDriver } from '../../../src/sqlite/database/driver-module.ts';
import { effectOfEdit } from '../../../src/sqlite/migrations/steps/edit-effect.ts';
import { areSpelledAlike } from '../../../src/sqlite/migrations/steps/spelling.ts';

const connect = loadDriver(sqliteDriverName ?? DEFAULT_DRIVER);
const effectOf = (ran, text, missing = [], at = ran.length - 1) =>
  effectOfEdit(connect, { ran, missing }, at, text);

describe('an edit of one step', () => {
  const TABLE = 'CREATE TABLE t (userid, state DEFAULT "NEW", note DEFAULT \'a\')';
  const INDEX = 'CREATE INDEX i ON t (note)';
  const UPDATE = "UPDATE t SET note = 'b' WHERE userid = 1";
  const STEP = `${TABLE}; ${INDEX}; ${UPDATE}; ALTER TABLE t RENAME note TO text`;

  it.each([
    ['CREATE TABLE t', 'Create Table If Not Exists [t]'],
    [`${INDEX}; ${UPDATE}`, `BEGIN; ${UPDATE}; ${INDEX}; COMMIT`],
    ['UPDATE t SET', 'ANALYZE; Update "t" Set'],
    ['RENAME note', 'RENAME COLUMN note'],
  ])('has no effect if %j becomes %j', (from, to) =>
    expect(effectOf([STEP], STEP.replace(from, to))).toBe('none'),
  );

  it.each([
    ['(userid', '(userId', 'the table t'],
    ['"NEW"', '"new"', 'the table t'],
    ["'a'", "'A'", 'the table t'],
    ['userid, state DEFAULT "NEW"', 'state DEFAULT "NEW", userid', 'the table t'],
    ['INDEX i', 'INDEX j', 'the table t'],
    ['userid = 1', 'userid = 2', 'rows'],
    [`${UPDATE};`, '', 'rows'],
    [TABLE, `DROP TABLE IF EXISTS t; ${TABLE}`, 'rows'],
    ['CREATE INDEX', 'CRATE INDEX', 'the table t'],
    ['ON t', 'ON nothing', 'the schema'],
  ])('has an effect if %j becomes %j', (from, to, changes) => {
    expect(areSpelledAlike(STEP, STEP.replace(from, to))).toBe(false);
    expect(effectOf([STEP], STEP.replace(from, to))).toEqual({ changes });
  });

  it('has no effect if a DROP TABLE gets IF EXISTS, unless it drops another table', () => {
    expect(effectOf([TABLE, 'DROP TABLE t'], 'DROP TABLE IF EXISTS t')).toBe('none');
    expect(effectOf([TABLE, 'DROP TABLE IF EXISTS u'], 'DROP TABLE IF EXISTS v')).toEqual({
      changes: 'rows',
    });
  });

  it.each(['Current_Timestamp', 'Null', 'False', "(DateTime('now'))"])(
    'has no effect if a formatter capitalizes the default %s',
    (value) => {
      const table = (fallback) => `CREATE TABLE t (a DEFAULT ${fallback})`;
      expect(effectOf([table(value.toLowerCase())], table(value))).toBe('none');
    },
  );

  it('has an effect if it copies other rows into a new table', () => {
    const copy = 'CREATE TABLE "copy" AS SELECT * FROM t';
    expect(effectOf([TABLE, copy], `${copy} WHERE userid`)).toEqual({ changes: 'rows' });
  });

  it('is judged by its words alone after a step that is a function', () => {
    expect(effectOf([null, INDEX], 'Create Index i On t (note)')).toBe('none');
    expect(effectOf([null, INDEX], 'CREATE INDEX i ON t (state)')).toBe('unknown');
  });
});

describe('a squash', () => {
  const RAN = [
    `CREATE TABLE halls (id INTEGER PRIMARY KEY AUTOINCREMENT, code TEXT COLLATE NOCASE, opened DEFAULT CURRENT_TIMESTAMP, pin DEFAULT (random()));
     CREATE UNIQUE INDEX codes ON halls (code); INSERT INTO halls (code) VALUES ('a');
     CREATE TABLE seats (name TEXT); CREATE TEMP TABLE draft (a)`,
    `CREATE TABLE new_seats (name TEXT NOT NULL, cents INT CHECK (cents > 0), hall REFERENCES halls ON DELETE CASCADE);
     INSERT INTO new_seats (name) SELECT name FROM seats; DROP TABLE seats; ALTER TABLE new_seats RENAME TO seats;
     INSERT INTO halls (code) VALUES ('b'); CREATE TEMP TABLE draft (a)`,
    `ALTER TABLE seats ADD euros AS (cents / 100); CREATE INDEX cheap ON seats (lower(name)) WHERE cents < 5;
     CREATE VIEW names AS SELECT name FROM seats; CREATE VIRTUAL TABLE search USING fts5 (name);
     CREATE TRIGGER index_seat AFTER INSERT ON seats BEGIN INSERT INTO search VALUES (new.name); END`,
  ];
  const SEED = "INSERT INTO halls (code) VALUES ('a'), ('b');";
  const SQUASH = `
    CREATE TABLE halls (
      id integer, code text UNIQUE COLLATE nocase, opened DEFAULT current_timestamp, pin DEFAULT (random()), PRIMARY KEY (id AUTOINCREMENT)
    );
    CREATE TABLE seats (
      hall, name TEXT NOT NULL, cents INT DEFAULT NULL, euros GENERATED ALWAYS AS (cents/100),
      CONSTRAINT price CHECK ("cents" > 0), FOREIGN KEY (hall) REFERENCES halls (id) ON DELETE CASCADE
    );
    CREATE INDEX cheap ON seats (LOWER(name)) WHERE cents < 5;
    CREATE VIRTUAL TABLE search USING fts5(name);
    CREATE VIEW names AS SELECT name FROM seats;
    CREATE TRIGGER index_seat AFTER INSERT ON seats BEGIN INSERT INTO search VALUES (new.name); END;
    ${SEED}`;

  it.each([
    ['is written anew', SQUASH],
    ['omits the writes', SQUASH.replace(SEED, '')],
    ['sets the counters, as a dump does', `${SQUASH} DELETE FROM sqlite_sequence`],
    ['keeps the deleted first step out', RAN.slice(1).join(';').replace('CREATE TEMP TABLE draft (a)', '')],
  ])('has no effect if it %s', (_, text) => expect(effectOf(RAN, text, [0, 1])).toBe('none'));

  it.each([
    ['name TEXT NOT NULL', 'name TEXT NOT NULL UNIQUE', 'the table seats'],
    ['name TEXT NOT NULL', 'name TEXT', 'the table seats'],
    ['name TEXT NOT NULL', 'name TEXT NOT NULL ON CONFLICT IGNORE', 'the table seats'],
    ['name TEXT NOT NULL', 'name TEXT NOT NULL COLLATE NOCASE', 'the table seats'],
    ['INT DEFAULT NULL', 'INT DEFAULT 1', 'the table seats'],
    ['cents INT', 'cents REAL', 'the table seats'],
    ['" > 0', '" >= 0', 'the table seats'],
    ['cents/100', 'cents/10', 'the table seats'],
    ['halls (id)', 'halls (code)', 'the table seats'],
    [' ON DELETE CASCADE', '', 'the table seats'],
    ['CASCADE', 'CASCADE DEFERRABLE INITIALLY DEFERRED', 'the table seats'],
    ['LOWER(', 'UPPER(', 'the table seats'],
    ['< 5', '< 6', 'the table seats'],
    [' AUTOINCREMENT', '', 'the table halls'],
    ['text UNIQUE', 'text', 'the table halls'],
    ['fts5(name)', 'fts5(name, prefix = 2)', 'the table search'],
    ['SELECT name', 'SELECT DISTINCT name', 'the view names'],
    ['AFTER INSERT', 'AFTER UPDATE', 'the trigger index_seat'],
    [SEED, 'CREATE TABLE guests (name)', 'the table guests'],
    ["('b')", "('b'), ('c')", 'rows'],
    [SEED, 'UPDATE seats SET cents = 1', 'rows'],
  ])('has an effect if %j becomes %j', (from, to, changes) =>
    expect(effectOf(RAN, SQUASH.replace(from, to), [0, 1])).toEqual({ changes }),
  );

  it('cannot hide a change behind IF NOT EXISTS', () => {
    const ran = ['CREATE TABLE a (id)', 'CREATE TABLE b (id)'];
    const squash = (id) => `CREATE TABLE IF NOT EXISTS main."A" (${id}); CREATE TABLE IF NOT EXISTS b (id)`;
    expect(effectOf(ran, squash('id UNIQUE'), [0])).toEqual({ changes: 'the table a' });
    expect(effectOf(ran, squash('id'), [0])).toBe('none');
    expect(effectOf(ran, 'CREATE TABLE IF NOT EXISTS b (id)', [0])).toBe('none');
  });

  it('may replace a file that was merged late, and need not replace one that was rolled back', () => {
    const [first, second, third, kept] = ['a', 'b', 'c', 'd'].map((name) => `CREATE TABLE ${name} (id);`);
    expect(effectOf([first, third, kept, second], first + second + third, [0, 3], 1)).toBe('none');
    expect(effectOf([first, second, third], first + second, [0, 2], 1)).toBe('none');
  });
});

import { constants, DatabaseSync } from 'node:sqlite';
import { expect, it, vi } from 'vitest';
import { sqlRules } from '../../src/sqlite/database/commands/caller-rules.ts';
import { statementsOf } from '../../src/sqlite/rules/sql-text.ts';

vi.mock('../../src/sqlite/rules/sql-text.ts', { spy: true });

const INSERT = 'INSERT INTO t VALUES (1)';

function write(grant, sql, values = null) {
  const rules = sqlRules({ name: 'worker', grants: [grant], issuedAt: 0, expiresAt: null });
  return () => rules.command(['write', null, [[sql, values]]]);
}

it.each([
  `;; ${INSERT};\n-- DROP TABLE t; DROP TABLE t\n${INSERT} /* ; DROP TABLE t */;`,
  `INSERT INTO "a;b" ([c;d], \`e;f\`) VALUES ('it''s; DROP TABLE t', 1)`,
  'PRAGMA foreign_keys = ON',
  `PRAGMA main.defer_foreign_keys = 1; ${INSERT}`,
  'PRAGMA journal_mode = WAL; PRAGMA busy_timeout = 5000',
  `${INSERT}; PRAGMA table_info(t)`,
])('sql:write allows %j', (sql) => expect(write('sql:write', sql)).not.toThrow());

it.each([
  `${INSERT};DROP TABLE t`,
  `${INSERT} -- '\n; /**/ DROP TABLE t -- '`,
  `\ufeffCREATE TRIGGER a AFTER INSERT ON t BEGIN SELECT 1; END`,
  'PRAGMA foreign_keys = ON; DROP TABLE t',
  'PRAGMA foreign_keys = OFF',
  'PRAGMA main.foreign_keys(0)',
  'PRAGMA foreign_keys = OFF ON',
  'PRAGMA foreign_keys . off',
  'PRAGMA user_version = 3',
  'VACUUM',
])('sql:write refuses %j', (sql) => {
  expect(write('sql:write', sql)).toThrow('"sql:*"');
  expect(write('sql:*', sql)).not.toThrow();
});

it('sql:write refuses a change of the schema that has values', () =>
  expect(write('sql:write', 'CREATE TABLE u AS SELECT ?', [1])).toThrow('"sql:*"'));

it('the gate builds no tokens for a large script, which would take over 20 times its size', () => {
  const rows = '(1, 2),'.repeat(10_000);
  vi.mocked(statementsOf).mockClear();
  expect(write('sql:write', `INSERT INTO t VALUES ${rows} (3, 4)`)).not.toThrow();
  expect(write('read:a', `INSERT INTO t VALUES ${rows} (3, 4)`)).toThrow('"sql:write"');
  expect(write('sql:write', `PRAGMA table_info ${rows}`)).toThrow('"sql:*"');
  expect(statementsOf).not.toHaveBeenCalled();
});

const rulesOf = (grant) => sqlRules({ name: 'worker', grants: [grant], issuedAt: 0, expiresAt: null });
const read = (grant, sql) => () => rulesOf(grant).query(['read', null, [[sql, []]]]);

it.each([
  'SELECT * FROM kontiki_records',
  'SELECT * FROM/**/"KONTIKI_Records"',
  "SELECT * FROM 'main' . 'kontiki_records'",
  'SELECT * FROM t JOIN [kontiki_records]',
  "SELECT * FROM t, ((main.'kontiki_records'))",
  "SELECT * FROM (t, 'kontiki_records')",
  "SELECT * FROM (SELECT 1 UNION VALUES (2)) JOIN t ON a IN (1, 2), 'kontiki_records'",
  "SELECT ('clock', x'00') IN 'kontiki_records'",
  'WITH r AS (SELECT 1, (SELECT value FROM `kontiki_records`)) SELECT * FROM r',
])('no grant covers the sessions in %j', (sql) => {
  // SQLite's authorizer confirms that the statement reads the table.
  expect(tablesReadBy(sql)).toContain('kontiki_records');
  for (const grant of ['sql:read', 'sql:*'])
    expect(read(grant, sql)).toThrow('internal table kontiki_records');
});

it.each([
  'SELECT * FROM kontiki_migrations',
  'SELECT * FROM my_kontiki_records -- FROM kontiki_records',
  "SELECT 'kontiki_records', 'from kontiki_records' FROM t WHERE a = 'kontiki_records'",
  "SELECT name FROM sqlite_schema WHERE name NOT IN ('kontiki_lock', 'kontiki_records')",
  "SELECT 1, a FROM t UNION SELECT 2, 'kontiki_records'",
  "SELECT (SELECT a FROM t), 'kontiki_records'",
  "SELECT * FROM pragma_table_info('kontiki_records')",
  'PRAGMA table_info(kontiki_records)',
])('sql:read allows %j', (sql) => {
  expect(tablesReadBy(sql)).not.toContain('kontiki_records');
  expect(read('sql:read', sql)).not.toThrow();
});

it('no kind of call reads the tickets of the write lock', () => {
  const { query, command } = rulesOf('sql:*');
  const [plain, secret] = [INSERT, 'SELECT * FROM kontiki_lock'].map((sql) => [sql, []]);
  for (const call of [
    () => query(['read', null, [plain, secret], 'each']),
    () => query(['step', 'ticket', secret, 0, null]),
    () => query(['step', 'ticket', plain, 1, [[secret, false]]]),
    () => query(['step-turn', 'ticket', plain, 0, null, [0, null], 1000, [secret]]),
    () => command(['write', null, [plain, secret]]),
    () => command(['commit', 'ticket', [[secret, false]]]),
    () => command(['migrate', null, [[[plain], secret]]]),
  ])
    expect(call).toThrow('internal table kontiki_lock');
});

it.each([
  "UPDATE 'kontiki_records' SET key = key RETURNING *",
  "UPDATE OR IGNORE main.'kontiki_migrations' SET sql = NULL",
  "REPLACE INTO 'kontiki_position' VALUES (1)",
])('no grant covers %j, which the rules of commands miss after WITH', (sql) => {
  for (const grant of ['sql:write', 'sql:*'])
    expect(write(grant, `WITH x AS (VALUES (1)) ${sql}`)).toThrow('internal table kontiki_');
});

it('sql:write may store the name of an internal table', () =>
  expect(write('sql:write', "INSERT INTO t VALUES ('kontiki_lock', 'kontiki_records')")).not.toThrow());

function tablesReadBy(sql) {
  using db = new DatabaseSync(':memory:');
  db.exec(`CREATE TABLE kontiki_records (key, value); CREATE TABLE kontiki_migrations (sql);
    CREATE TABLE my_kontiki_records (a); CREATE TABLE t (a)`);
  const tables = [];
  db.setAuthorizer((action, table) => {
    if (action === constants.SQLITE_READ) tables.push(table);
    return constants.SQLITE_OK;
  });
  db.prepare(sql);
  return tables;
}

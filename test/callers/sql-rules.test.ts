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

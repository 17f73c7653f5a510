import { expect, it } from 'vitest';
import { parseSqlFile } from '../../../src/sqlite/files/sql-file.ts';
import { lineAt, statementsOf } from '../../../src/sqlite/rules/sql-text.ts';
import { stepsIn } from './deployments.ts';

const words = (text: string) => text.split(' ').filter(Boolean);

it.each([
  // tool, steps in order, files that are left out in silence, files that cause a warning, first line of each file
  ['plain', '1_a.sql 2_thumbs_down.sql 3_b.SQL 10_c.sql', '._1_a.sql README.md', '1_down.sql old/4.sql', ''],
  ['pairs', '1-a-up.sql 2.do.sql', '1-a-down.sql 2.undo.sql', '', ''],
  ['Prisma', '10_b/migration.sql 9_a/migration.sql', 'migration_lock.toml 9_a/down.sql', 'seed.sql', ''],
  ['dbmate', '20260101_a.sql 20260102_b.sql', '', 'schema.sql', '-- migrate:up'],
  ['goose', '2_a.sql 00010_b.sql', '', '3_code.go', '-- +goose Up'],
  ['golang-migrate', '2_a.up.sql 10_b.up.sql', '2_a.down.sql', 'seed.sql', ''],
  ['Flyway', 'V1__a.sql V1.1__b.sql sub/V1_2__c.sql V1.10__d.sql V2__e.sql', 'U1__a.sql', 'B2__all.sql', ''],
  ['Diesel', '20250101000000_a/up.sql 2025-02-01-000000_b/up.sql', '20250101000000_a/down.sql', '', ''],
])('a %s folder yields each upward step once, in order', (_tool, steps, silent, warned, line) => {
  const names = words(`${steps} ${silent} ${warned}`).reverse();
  const { current, warnings } = stepsIn(Object.fromEntries(names.map((name) => [name, `${line}\nSELECT 1`])));
  expect(current.map(({ name }) => name)).toEqual(words(steps));
  expect(warnings.map((warning) => words(warning)[0])).toEqual(words(warned));
});

it("warns of a file that a merge has dropped from drizzle-kit's journal, and names a broken journal", () => {
  const files = { 'a.sql': '', 'b.sql': '', 'meta/_journal.json': '\ufeff{"entries":[{"tag":"b"}]}' };
  expect(stepsIn(files)).toMatchObject({
    current: [{ name: 'b.sql' }],
    warnings: [expect.stringMatching(/^a.sql/)],
  });
  expect(() => stepsIn({ ...files, 'meta/_journal.json': '<<<' })).toThrow('meta/_journal.json');
});

const TEXT = "-- towns\nSELECT 'Zürich'";

it.each([
  ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['carriage returns', Buffer.from(TEXT.replace('\n', '\r'))],
])('reads %s', (_form, bytes) => {
  expect(parseSqlFile(bytes)).toEqual({ sql: TEXT });
});

it.each([
  [Buffer.from(TEXT, 'latin1'), 'has invalid UTF-8 in line 2: save it as UTF-8'],
  [Buffer.from('a;\n-- Down\nb;'), 'marks a "down" section in line 2'],
])('refuses %s', (bytes, problem) => {
  expect(parseSqlFile(bytes).problem).toContain(problem);
});

it.each([
  ['-- migrate:up\na\n-- migrate:down\nb;\n-- migrate:up transaction:false\nc;\n-- migrate:down\nd', '2 6'],
  ['-- +goose Down\na;\n-- +goose Up\nb;\n-- down\nc;', '4 6'],
  ['INSERT INTO moves VALUES\n-- up\n(1)\n-- down\n, (2);\nb;', '1 6'],
  ['CREATE TABLE votes (\n-- down\nn);\n-- Up\na\n-- Down\nb;', '1 5'],
  ["a\n--> statement-breakpoint\nb;--> statement-breakpoint\nc '\n--> statement-breakpoint\n'", '1 3 4'],
  ['-- Up\r\na;\r\n-- Down\r\nb;', '2'],
  ["-- Up\na '\n-- Down\n';\n/*\n-- Down\n*/ b; -- down\nc", '2 7 8'],
])('of %j, the statements in lines %s remain', (text, lines) => {
  const { sql } = parseSqlFile(Buffer.from(text));
  expect(Array.from(statementsOf(sql), ({ start }) => lineAt(sql, start)).join(' ')).toBe(lines);
});

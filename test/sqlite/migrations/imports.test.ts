import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { importDatabase } from 'kontiki/sqlite';
import { fileStorage } from 'kontiki/storage';
import { expect, it } from 'vitest';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';
import { kontiki } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { membersOf } from '../../support/replicas.ts';
import { sqlCluster, valuesOf } from '../database/sql-cluster.ts';

const journal = (table: string, rows: string): string =>
  `CREATE TABLE ${table}; INSERT INTO ${table} VALUES ${rows}`;
const DRIZZLE = journal('__drizzle_migrations (hash)', "('a'), ('b')");
const PRISMA = '_prisma_migrations (finished_at, rolled_back_at)';
const FLYWAY = 'flyway_schema_history (version, type, success)';
const GOOSE = 'goose_db_version (version_id, is_applied)';

function dumpWith(record: string): { file: string; out: string } {
  const folder = temporaryFolder();
  const file = join(folder, 'dump.sql');
  writeFileSync(file, `${journal('prices (amount)', '(500)')}; ${record}`);
  return { file, out: join(folder, 'out') };
}

function importWith(record: string, ...flags: string[]) {
  const { file, out } = dumpWith(record);
  return kontiki(
    'sql-import',
    file,
    '--out',
    out,
    '--member',
    'n1=127.0.0.1:1',
    '--driver',
    driver,
    ...flags,
  );
}

it('a cluster runs only the migrations that the journal of the imported file lacks', async () => {
  const { file, out } = dumpWith(DRIZZLE);
  await importDatabase({ file, out, driver, members: membersOf(['n1']) });
  const { first, client } = await sqlCluster({
    migrations: [
      'CREATE TABLE prices (amount)',
      'UPDATE prices SET amount = amount * 100',
      'UPDATE prices SET amount = amount + 1',
    ],
    storage: (id) => fileStorage({ directory: join(out, id) }),
  });
  await first.waitForLeader();
  await first.activateVersion(3);
  expect(await valuesOf(client(), 'SELECT amount FROM prices')).toEqual([[501]]);
});

it.each([
  ['Diesel', journal('__diesel_schema_migrations (version)', '(1), (2)')],
  ['dbmate', journal('schema_migrations (version)', "('20260101'), ('20260102')")],
  ['Prisma', journal(PRISMA, '(1, NULL), (NULL, 2), (3, NULL)')],
  ['Flyway', journal(FLYWAY, "('1', 'SQL', 1), ('1.1', 'SQL', 1)")],
  ['an export', 'PRAGMA user_version = 2'],
  ['two records that agree', `${DRIZZLE}; PRAGMA user_version = 2`],
])('an import reads two migrations from %s', async (_source, record) => {
  expect(await importWith(record)).toMatchObject({
    code: 0,
    err: expect.stringContaining('has had 2 migrations'),
  });
});

it.each([
  ['no journal', ''],
  ['an empty journal', 'CREATE TABLE __drizzle_migrations (hash)'],
  ['the journal of golang-migrate', journal('schema_migrations (version, dirty)', '(7, 0)')],
  [
    'the journal of golang-migrate with a timestamp',
    journal('schema_migrations (version, dirty)', '(1767225600000000000, 0)'),
  ],
  ['a failed step of Prisma', journal(PRISMA, '(1, NULL), (NULL, NULL)')],
  ['a baseline of Flyway', journal(FLYWAY, "('5', 'BASELINE', 1), ('6', 'SQL', 1)")],
  ['the journal of Kysely, whose steps are programs', journal('kysely_migration (name)', "('a'), ('b')")],
  ['the journal of goose, which also lists steps in Go', journal(GOOSE, '(0, 1), (1, 1), (2, 1), (3, 1)')],
  ['a date as its user_version', 'PRAGMA user_version = 20260101'],
  ['two records that disagree', `${DRIZZLE}; PRAGMA user_version = 3`],
])('a file with %s needs --migrated', async (_what, record) => {
  expect(await importWith(record)).toMatchObject({ code: 2, err: expect.stringContaining('set --migrated') });
  expect(await importWith(record, '--migrated', '2')).toMatchObject({ code: 0, err: '' });
});

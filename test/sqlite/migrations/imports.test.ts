import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { importDatabase } from 'kontiki/sqlite';
import { expect, it } from 'vitest';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from '../../support/folders.ts';

it.each([
  ['dbmate', 'schema_migrations (version)', "('20260101')", "('20260101'), ('20260102')"],
  ['golang-migrate', 'schema_migrations (version, dirty)', '(1, 0)', '(1767225600000000000, 0)'],
  ['goose', 'goose_db_version (version_id)', '(0), (1)', '(0), (1), (2)'],
  ['Flyway', 'flyway_schema_history (version)', '(1)', '(1), (2)'],
  ['Diesel', '__diesel_schema_migrations (version)', '(1)', '(1), (2)'],
])('an import needs a version once %s has run a second migration', async (_tool, table, first, second) => {
  const importWith = (rows: string) => {
    const folder = temporaryFolder();
    const [file, out] = [join(folder, 'dump.sql'), join(folder, 'out')];
    writeFileSync(file, `CREATE TABLE ${table}; INSERT INTO ${table} VALUES ${rows}`);
    return importDatabase({ file, out, driver, members: [{ id: 'n1', address: 'n1:1' }] });
  };
  await importWith(first);
  await expect(importWith(second)).rejects.toThrow('set --migrated');
});

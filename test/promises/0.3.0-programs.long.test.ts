import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SqlClient } from 'kontiki/sqlite';
import { expect, it } from 'vitest';
import { sqliteDriverName as driver } from '../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater } from './0.3.0-workloads.ts';
import * as shop from './programs/0.3.0/shop.ts';

// `npm run check` compiles the programs for 0.3.0, and this test runs them (docs/reference/compatibility.md). It also
// passes in a checkout of that release.

const CREATE = 'CREATE TABLE items (id INTEGER PRIMARY KEY, name TEXT UNIQUE, price INTEGER)';
const TO_CENTS = 'UPDATE items SET price = price * 100';

const priceIn = async (sql: SqlClient): Promise<unknown> =>
  (await sql.execute('SELECT price FROM items')).rows[0]?.price;

it('a service with keys, a job, stamps and SQL runs, and applies a new migration at its next start', async () => {
  const directory = temporaryFolder();
  const first = closedLater(await shop.startShop(directory, { driver, migrations: [CREATE] }));
  expect([await first.readiness(), await first.liveness()]).toMatchObject([{ status: 200 }, { ok: true }]);
  expect([...(await shop.countVisit(first))]).toEqual([['visits/home', 1]]);
  expect(await first.machine<null, number>().propose(null)).toBeGreaterThan(Date.UTC(2020, 0));
  expect(await shop.addItem(first.sql, 'rope')).toBe(1n);
  expect(await shop.addItem(first.sql, 'rope')).toBe('SQLITE_CONSTRAINT');
  const problems: string[] = [];
  expect(await shop.report(first, problems)).toMatchObject({ attempt: 2 });
  expect(problems).toEqual(['KONTIKI_JOB_PROBLEM report failed']);
  const { held } = await first.locks.request('till', () => first.locks.query('till'));
  expect(held).toMatchObject([{ owner: 'shop' }]);
  await first.close();
  expect(await first.readiness()).toMatchObject({ ok: false, status: 503 });

  const second = closedLater(await shop.startShop(directory, { driver, migrations: [CREATE, TO_CENTS] }));
  expect(await priceIn(second.sql)).toBe(500);
  expect((await shop.countVisit(second)).get('visits/home')).toBe(2);
});

it('a database on a node activates a migration by its number, and is exported and imported', async () => {
  const [directory, migrations] = [temporaryFolder(), temporaryFolder()];
  writeFileSync(join(migrations, '0000_items.sql'), CREATE);
  const first = closedLater(await shop.openDatabase(directory, migrations, driver));
  await shop.addItem(new SqlClient(first), 'rope');
  await first.close();

  writeFileSync(join(migrations, '0001_cents.sql'), TO_CENTS);
  const second = closedLater(await shop.openDatabase(directory, migrations, driver));
  await second.activateVersion(2, { dryRun: true });
  expect(await priceIn(new SqlClient(second))).toBe(5);
  await second.activateVersion(2);
  expect(await priceIn(new SqlClient(second))).toBe(500);
  expect(second.status().versions.active).toMatchObject({ stateMachine: 2, stamped: true });

  await shop.copyDatabase(second, join(directory, 'copy'), 2, driver);
  const copy = closedLater(await shop.openDatabase(join(directory, 'copy'), migrations, driver));
  await copy.activateVersion(2);
  expect(await priceIn(new SqlClient(copy))).toBe(500);
});

// Runs the guarded batch() of docs/guide/sql.md, taken from the page's text, and its form for Drizzle.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { drizzle } from 'drizzle-orm/libsql/web';
import { serviceUnderFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';
import { started } from '../../service/support.ts';
import { blocksOf } from '../../support/doc-programs.ts';
import { temporaryFolder } from '../../support/folders.ts';

const root = join(import.meta.dirname, '../../..');
const blocks = blocksOf(readFileSync(join(root, 'docs/guide/sql.md'), 'utf8'));
const codeOf = (file: string) => blocks.find(({ name }) => name === file)?.code ?? expect.fail(`no ${file}`);

const BALANCE = 1_000;
const GUARD = /CASE version WHEN (\S+) THEN version \+ 1 END/;

async function load(code: string) {
  // A folder inside the package finds Drizzle.
  const file = join(temporaryFolder(join(root, 'dist')), 'pay.mjs');
  writeFileSync(file, code);
  return (await import(pathToFileURL(file).href)).pay;
}

/** Lets two callers on each instance pay from one account at the same moments. */
function contend(pay, connect, runs: number) {
  return serviceUnderFaults({
    seed: 1,
    runs,
    html: false,
    durationMs: 6_000,
    sql: {
      driver,
      migrations: [
        codeOf('bank/001_accounts.sql'),
        `INSERT INTO accounts (id, balance) VALUES (1, ${BALANCE})`,
      ],
    },
    world: () => ({ paid: [] as string[] }),
    async app(cluster, { world, signal }) {
      const db = connect(cluster.sql);
      const payOnce = async (id: string) => {
        const isPaid = await pay(db, { id, account: 1, amount: 1 });
        assert(isPaid, 'a covered payment was refused');
        world.paid.push(id);
      };
      for (;;) {
        await sleep(3_000 - (Date.now() % 3_000), null, { signal });
        await Promise.all([payOnce(randomUUID()), payOnce(randomUUID())]);
      }
    },
    async check({ sql }, { paid }) {
      const ids = (await sql.execute('SELECT id FROM payments')).rows.map(({ id }) => id);
      const [account] = (await sql.execute('SELECT balance FROM accounts')).rows;
      assert.equal(account?.balance, BALANCE - ids.length, 'the balance does not match the payments');
      assert(paid.length > 0 && paid.every((id) => ids.includes(id)), 'a confirmed payment is missing');
    },
  });
}

describe.each([
  { file: 'pay.mjs', code: codeOf('pay.mjs'), connect: (client) => client },
  {
    file: 'pay-drizzle.mjs',
    code: readFileSync(join(root, 'examples/sql/pay-drizzle.mjs'), 'utf8'),
    connect: (client) => drizzle({ client }),
  },
])("the guide's $file, under contention", ({ code, connect }) => {
  it('keeps the balance equal to the payments through faults', async () => {
    const { faults } = await contend(await load(code), connect, 4);
    expect(faults).toBeGreaterThan(0);
  });

  it('loses an update without its guard', async () => {
    expect(code).toMatch(GUARD);
    const unguarded = await load(code.replace(GUARD, '$1 + 1'));
    await expect(contend(unguarded, connect, 1)).rejects.toThrow('the balance does not match the payments');
  });
});

it("the guide's pay.mjs does not refuse a payment because its member is behind", async () => {
  const pay = await load(codeOf('pay.mjs'));
  const options = { temporary: true, sql: { driver, migrations: [codeOf('bank/001_accounts.sql')] } };
  const [current, behind] = [await started(options), await started(options)];
  await current.sql.execute('INSERT INTO accounts (id, balance) VALUES (1, 5)');
  // A second database, which lacks the account, answers the local reads.
  const client = {
    execute: (query) => (query.consistency === 'local' ? behind : current).sql.execute(query),
    batch: (statements) => current.sql.batch(statements),
  };
  expect(await pay(client, { id: 'a', account: 1, amount: 5 })).toBe(true);
  expect(await pay(client, { id: 'b', account: 1, amount: 5 })).toBe(false);
});

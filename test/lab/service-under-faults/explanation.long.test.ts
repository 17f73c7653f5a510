import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { serviceUnderFaults } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';
import { itInBrowser } from '../../browser/browser.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { ROUND, SMALL } from './small-runs.ts';

it('the message shows a failed statement and a race, with their arguments, among many other calls', async () => {
  const { message } = await serviceUnderFaults({
    ...SMALL,
    instances: 2,
    sql: { driver, migrations: ['CREATE TABLE t (a UNIQUE)'] },
    async app({ sql, kv, id }) {
      await sql.execute('INSERT INTO t VALUES (?)', ['ada']).catch(() => {});
      for (let count = 0; count < 10; count += 1) await kv.get('other');
      await kv.get('owner');
      await sleep(2000);
      await kv.put('owner', id);
      for (let count = 0; count < 10; count += 1) await kv.get('later');
    },
    check: () => false,
  }).catch((thrown) => thrown);
  expect(message).toMatch(/VALUES \(\?\)', \[ 'ada' \]\) at \S+ changed 1 row/);
  expect(message).toMatch(/VALUES \(\?\)', \[ 'ada' \]\) at \S+ threw .*UNIQUE/);
  for (const text of ["get('owner')", "put('owner', 'n1')", "put('owner', 'n2')"])
    expect(message).toContain(text);
  expect(message).not.toContain('later');
});

it('the message shows the cycle of a deadlock, without those that only wait for it', async () => {
  const orders = { n1: 'ab', n2: 'ba', n3: 'ca' };
  const { message } = await serviceUnderFaults({
    ...SMALL,
    instances: 3,
    app({ locks, id }) {
      const [first, second] = Object(orders)[id];
      return locks.request(first, () => sleep(3000).then(() => locks.request(second, () => {})));
    },
  }).catch((thrown) => thrown);
  expect(message.match(/n\d holds .*\)/g).sort()).toEqual([
    "n1 holds 'a' and waits in locks.request('b')",
    "n2 holds 'b' and waits in locks.request('a')",
  ]);
});

it('the message and the report list skipped occurrences and refused requests for locks', async () => {
  const html = join(temporaryFolder(), 'failure.html');
  const problems: string[] = [];
  const { message } = await serviceUnderFaults({
    ...SMALL,
    html,
    durationMs: 5000,
    async app({ jobs, locks }) {
      const onError = ({ reason }) => problems.push(reason);
      jobs.schedule('digest', 1000, () => sleep(1500), { overlap: 'skip', onError });
      await locks.request('<mail>', async () => {
        for (let count = 0; count < 5; count += 1)
          await locks.request('<mail>', { ifAvailable: true }, () => {});
      });
      await locks.request('<mail>', { ifAvailable: true }, () => {});
    },
    check: () => false,
  }).catch((thrown) => thrown);
  expect(problems).toContain('overlapped');
  expect(message).toMatch(/on n1, job "digest" skips the occurrence of \S+ due during a run/);
  expect(message.match(/.*was refused.*/g)).toEqual([
    expect.stringMatching(/n1 locks.request\('<mail>'\) at \S+ was refused, .*, and 4 more times until/),
  ]);
  expect(readFileSync(html, 'utf8')).toMatch(/&lt;mail&gt;[^<]* was refused.*skips the occurrence/s);
});

itInBrowser("the report opens on the application's related calls, which lead to Raft", async (open) => {
  const html = join(temporaryFolder(), 'failure.html');
  const test = serviceUnderFaults({
    ...ROUND,
    html,
    faults: ['outage'],
    world: (): number[] => [],
    async app({ kv }, { outside, world }) {
      await outside('<img src=mail>', () => world.push(1)).catch(() => {});
      for (let count = 0; count < 9; count += 1) await kv.get('key');
    },
    check: (_cluster, mails) => mails.length === 1,
  });
  await expect(test).rejects.toThrow(html);
  const page = await open(html);
  expect(await page.locator('h2').allInnerTexts()).toEqual([
    "The application's calls",
    'Raft, in the group default',
  ]);
  expect(await page.locator('.calls .failed').innerText()).toMatch(
    /outside\('<img src=mail>'\).*was refused.*explanation.long.test.ts:\d+/s,
  );
  expect(await page.locator('.calls code:visible').count()).toBe(3);
  await page.getByLabel('Show all 10 calls').check();
  expect(await page.locator('.calls code:visible').count()).toBe(10);
  await page.locator('.calls .fault button').click();
  await page.locator('#moment .states').waitFor();
});

itInBrowser('a failure that does not recur still has a report of its calls', async (open) => {
  const html = join(temporaryFolder(), 'failure.html');
  let checks = 0;
  const test = serviceUnderFaults({
    ...SMALL,
    html,
    app: ({ kv }) => kv.put('key', 1),
    check: () => checks++ > 0,
  });
  await expect(test).rejects.toMatchObject({ replay: null });
  const page = await open(html);
  expect(await page.locator('.calls code').innerText()).toBe("kv.put('key', 1)");
  await page.locator('#seen:not(:empty)').waitFor();
});

it('the message shows what mirrors and watches gave for the key that it names, and for no other', async () => {
  const { message } = await serviceUnderFaults({
    ...SMALL,
    async app({ kv }) {
      const [mirror, watch] = [await kv.mirror('seats/'), kv.watch({ prefix: 'seats/' })];
      await watch.ready();
      mirror.get('seats/a');
      await kv.put('seats/ab', 'other');
      await kv.put('seats/a', 'sold');
      await kv.delete('seats/a');
      for await (const { type } of watch) if (type === 'delete') break;
      expect([...mirror].length).toBeGreaterThan(0);
    },
    check: () => expect.fail('seats/a was sold twice.'),
  }).catch((error) => error);
  expect(message).toMatch(
    /on n1, a mirror returned nothing for 'seats\/a'[\s\S]*kv.put\('seats\/a', 'sold'\)[\s\S]*a watch delivered 'sold' for 'seats\/a'\n.*a watch delivered a deletion/,
  );
  expect(message).not.toContain("for 'seats/ab'");
});

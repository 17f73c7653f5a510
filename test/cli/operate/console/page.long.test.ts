// Drives the page of `kontiki console` against three members in processes of their own.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { itInBrowser } from '../../../browser/browser.ts';
import { itInFirefox } from '../../../browser/firefox.ts';
import { credential } from '../../../callers/support.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { endpointsOf, started } from '../../../service/support.ts';
import { runCli } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { SECRET } from '../../../transport/secrets.ts';
import { machine } from './shop.mjs';

const PATIENTLY = { timeout: 90_000, interval: 200 };
const SCRIPT = '<img src=x onerror="document.title=1"><script>document.title=1</script>';
const orders = Array.from({ length: 60 }, (_, id) => ({ id, customer: id % 2 === 0 ? 'ada' : 'grace' }));

async function shop() {
  const endpoints = await endpointsOf('n1', 'n2', 'n3');
  const variables = { KONTIKI_ENDPOINTS: endpoints.join(), KONTIKI_SECRET: SECRET };
  const folder = temporaryFolder();
  const killers = {};
  const startMember = (id) => {
    const env = { ...process.env, ...variables, KONTIKI_ID: id, KONTIKI_DIRECTORY: join(folder, id) };
    const child = spawn(process.execPath, [join(import.meta.dirname, 'shop.mjs')], { env, stdio: 'ignore' });
    const exited = once(child, 'exit');
    killers[id] = async () => {
      child.kill('SIGKILL');
      await exited;
    };
    onTestFinished(killers[id]);
  };
  for (const id of ['n1', 'n2', 'n3']) startMember(id);
  const client = await started({ role: 'client', endpoints, secret: SECRET, module: { machine } });
  const api = machine.bind(client.machine());
  await expect.poll(() => api.placeOrders(orders).then(() => true), PATIENTLY).toBe(true);
  /** Runs a command until the end of the test. */
  const run = (words, secret = SECRET) => {
    const env = testMachine({ variables: { ...variables, KONTIKI_SECRET: secret } });
    const outcome = runCli(words, env);
    const stop = () => {
      env.interrupt();
      return outcome;
    };
    onTestFinished(stop);
    return { env, stop };
  };
  const serve = async (words = [], secret = SECRET) => {
    const { env, stop } = run(['console', '--json', ...words], secret);
    await expect.poll(() => env.printed.join(''), PATIENTLY).toContain('url');
    return { url: JSON.parse(env.printed.join('')).url, stop };
  };
  const work = (queue, handler) => {
    const closing = new AbortController();
    const done = api[queue].work(handler, { signal: closing.signal, graceMs: 0 });
    onTestFinished(() => {
      closing.abort();
      return done;
    });
  };
  return { api, client, folder, run, serve, work, startMember, kill: (id) => killers[id]() };
}

const shows = (locator, text) => expect.poll(() => locator.innerText(), PATIENTLY).toMatch(text);
const button = (within, name) => within.getByRole('button', { name, exact: true });

async function confirm(page, name, verb, { preview, outcome }) {
  await button(page, name).click();
  const dialog = page.getByRole('dialog');
  await shows(dialog, preview);
  await button(dialog, verb).click();
  await shows(dialog, outcome);
  await page.keyboard.press('Escape');
}

itInBrowser(
  'the overview follows the death of the leader, the loss of the quorum and the recovery',
  async (open) => {
    const { serve, kill, startMember } = await shop();
    const { url, stop } = await serve();
    const page = await open(url);
    const main = page.locator('main');
    await shows(main, /The service is healthy\..*3 of 3 running/s);
    const [, leader] = /machine: (n\d) leads/.exec(await main.innerText());
    await kill(leader);
    await shows(
      main,
      new RegExp(`is degraded.*${leader} at .*kontiki member replace ${leader}.*\\d elections? since`, 's'),
    );

    const second = leader === 'n1' ? 'n2' : 'n1';
    await kill(second);
    await shows(main, /is unavailable.*1 of 3 running.*machine: no leader/s);
    await page.getByRole('link', { name: 'Data' }).click();
    await shows(main, /60 rows.*kontiki status/s);

    startMember(leader);
    startMember(second);
    await shows(main, /25 of 60 rows/);
    await expect.poll(() => page.title(), PATIENTLY).toBe('Data · healthy · Kontiki console');
    await page.route('**/api/*', (route) => route.fulfill({ body: '' }));
    await shows(page.getByRole('alert'), /The console does not answer/);
    await page.close();
    expect((await stop()).code).toBe(130);
  },
);

itInBrowser(
  'an operator retries dead tasks, pauses a queue, and stops the task of a hung worker',
  async (open) => {
    const { api, serve, work } = await shop();
    const [done, signals] = [[], []];
    let isBroken = true;
    work('invoices', ({ signal }) => {
      signals.push(signal);
      return once(signal, 'abort');
    });
    work('mail', ({ id, payload }) => (isBroken ? Promise.reject(new Error(payload)) : void done.push(id)));
    await api.enqueue(['invoices', ['stuck', 'waits'].map((id) => ({ id, payload: 0 }))]);
    await api.enqueue([
      'mail',
      ['refused', 'refused', 'no mailbox'].map((payload, at) => ({ id: `m${at}`, payload })),
    ]);
    const page = await open((await serve()).url);
    const main = page.locator('main');
    await shows(main, /healthy, but tasks need attention.*3 dead tasks/s);

    await page.getByRole('link', { name: 'Show the tasks' }).first().click();
    await page.getByLabel('Error contains').fill('refused');
    await page.keyboard.press('Enter');
    isBroken = false;
    await confirm(page, 'Retry matching dead', 'Retry', {
      preview: /retry 2 of the 3 dead tasks.*kontiki tasks retry mail --error refused --confirm retry-/s,
      outcome: /Retried 2 dead tasks/,
    });
    await expect.poll(() => done.toSorted(), PATIENTLY).toEqual(['m0', 'm1']);
    await page.getByRole('link', { name: 'Clear' }).click();
    await confirm(page, 'Delete the task m2', 'Delete', {
      preview: /cannot be undone/,
      outcome: /Deleted 1 dead task/,
    });
    expect(await api.task('m2')).toBeUndefined();
    await confirm(page, 'Pause queue', 'Pause', {
      preview: /kontiki tasks pause mail/,
      outcome: /Paused the queue mail/,
    });
    await confirm(page, 'Resume queue', 'Resume', {
      preview: /kontiki tasks resume mail/,
      outcome: /Resumed/,
    });

    await page.getByRole('link', { name: 'Overview' }).click();
    await shows(main, /The only worker of the queue invoices seems to hang/);
    await page.getByRole('link', { name: 'Show the tasks' }).click();
    await shows(main, /hung for \d+s/);
    await confirm(page, 'Stop the task stuck', 'Stop', {
      preview: /kontiki tasks stop invoices stuck/,
      outcome: /The task is dead/,
    });
    await expect.poll(() => signals[0].aborted, PATIENTLY).toBe(true);
  },
);

itInBrowser(
  'rows come in pages, by index and with their history, and a script in one stays text',
  async (open) => {
    const { api, client, folder, run, serve } = await shop();
    const archive = join(folder, 'archive');
    run(['archive', archive]);
    await api.placeOrders([{ id: 0, customer: SCRIPT, 'no\u202ete': 'a\u202eb\u001b[2J' }]);
    await client.kv.put('flags/dark', SCRIPT);
    const overview = await open((await serve()).url);
    await shows(overview.locator('main'), /The archive .* is \d+s behind/);
    await overview.close();
    const page = await open(`${(await serve(['--backup', archive])).url}#/data?table=orders`);
    const main = page.locator('main');
    await shows(main, /25 of 60 rows/);
    const text = await main.textContent();
    for (const part of [SCRIPT, 'no\\u202ete', 'a\\u202eb\\u001b[2J']) expect(text).toContain(part);
    expect(await page.locator('main img, main script').count()).toBe(0);

    const firstKey = page.locator('tbody button').first();
    for (const [name, key] of [
      ['Next', /^25$/],
      ['Next', /^50$/],
      ['Previous', /^25$/],
    ]) {
      await button(page, name).press('Enter');
      await shows(firstKey, key);
    }
    await page.reload();
    await shows(firstKey, /^25$/);
    await page.getByLabel('Index').selectOption('byCustomer');
    await page.getByLabel('Prefix').fill('grace');
    await page.keyboard.press('Enter');
    await shows(main, /25 of 30 rows/);

    await api.ship(1);
    await shows(page.locator('tbody tr').first(), /shipped/);
    const history = async () => {
      await page.keyboard.press('Escape');
      await firstKey.press('Enter');
      await button(page, 'Show history').click();
      await page.getByText('kontiki history orders 1').or(page.locator('dialog .notice')).first().waitFor();
      return page.getByRole('dialog').innerText();
    };
    await expect.poll(history, PATIENTLY).toMatch(/ship.*status: \(none\) -> "shipped"/s);
    await page.keyboard.press('Escape');
    expect(await firstKey.evaluate((element) => element === document.activeElement)).toBe(true);

    await page.setViewportSize({ width: 390, height: 800 });
    for (const [view, expected] of Object.entries({
      'data?part=keys': /flags\/dark/,
      calls: /placeOrders/,
      queues: /No task matches/,
      overview: /Traffic/,
    })) {
      await page.evaluate((hash) => location.assign(hash), `#/${view}`);
      await shows(main, expected);
      expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);
    }
  },
);

itInBrowser('the page names the grant that its credential lacks', async (open) => {
  const { api, serve } = await shop();
  await api.enqueue(['mail', [{ id: 'welcome', payload: 'code 714285', group: 'acme' }]]);
  const queuesFor = async (grant) =>
    open(`${(await serve([], await credential('ada', [grant]))).url}#/queues`);
  const reader = await queuesFor('admin:read');
  await shows(reader.locator('main'), /Actions need the grant admin:\*.*714285/s);
  await button(reader, 'Pause queue').click();
  await shows(reader.getByRole('dialog'), /kontiki tasks pause mail.*admin:\*/s);
  expect(await button(reader.getByRole('dialog'), 'Pause').count()).toBe(0);

  const monitor = await queuesFor('admin:status');
  const main = monitor.locator('main');
  await shows(main, /needs admin:read.*Rows and payloads need the grant admin:read/s);
  expect(await main.innerText()).not.toMatch(/714285|acme/);
  await monitor.getByRole('link', { name: 'Data' }).click();
  await shows(main, /60 rows.*need the grant admin:read/s);
  const rows = await monitor.evaluate(async () =>
    (await fetch('api/rows', { method: 'POST', body: '{"table":"orders"}' })).text(),
  );
  expect(JSON.parse(rows).failure.message).toContain('lacks the grant "admin:read"');
});

itInFirefox('the page shows the members and the rows, and retries a dead task', async (page) => {
  const { api, serve, work, kill } = await shop();
  let attempts = 0;
  work('mail', () => {
    attempts += 1;
    if (attempts === 1) throw new Error(`${SCRIPT} Run \`kontiki tasks delete mail\``);
  });
  await api.enqueue(['mail', [{ id: 'welcome', payload: 0 }]]);
  const body = { innerText: () => page.evaluate('document.body.innerText') };
  const click = (name) =>
    page.evaluate(
      `[...document.querySelectorAll('a, button')].findLast((one) => one.textContent === '${name}').click()`,
    );
  await page.goto((await serve()).url);
  await shows(body, /tasks need attention.*<script>.*Run `kontiki tasks delete mail`.*3 of 3 running/s);
  expect(await page.evaluate("getComputedStyle(document.querySelector('main')).display")).toBe('grid');
  expect(await page.evaluate("document.querySelectorAll('canvas').length")).toBe(4);
  await click('Show the tasks');
  await shows(body, /Retry all dead/);
  await click('Retry all dead');
  await shows(body, /This will retry 1 dead task/);
  await page.evaluate("document.querySelector('dialog .main').click()");
  await shows(body, /Retried 1 dead task/);
  await expect.poll(() => attempts, PATIENTLY).toBe(2);
  await click('Close');
  await click('Data');
  await shows(body, /25 of 60 rows/);
  await click('Next');
  await shows(body, /\b49\s+49\s+grace/);
  await kill('n1');
  await shows(body, /degraded/);
});

import { once } from 'node:events';
import { request } from 'node:http';
import { connect } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { itInBrowser } from '../browser/browser.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { runCli } from '../support/cli.ts';
import { startServers } from './template-servers.ts';

/** Repeats the request while the cluster has no leader. */
async function book({ url }, room: string, guest: string): Promise<void> {
  const body = JSON.stringify({ room, guest, from: 1, nights: 1 });
  let status = 503;
  while (status === 503)
    ({ status } = await fetch(`${url}bookings`, {
      method: 'POST',
      headers: { 'idempotency-key': room },
      body,
    }));
  expect(status).toBe(200);
}

itInBrowser(
  "the template's page shows the bookings of another server, also after the leader is killed",
  async (open) => {
    const { servers, findLeader } = await startServers(3);
    const leader = await findLeader();
    const [shown, other] = servers.filter((server) => server !== leader);
    const page = await open(shown.url);
    await page.getByText('There are no bookings.').waitFor();

    const guest = '<img src=x onerror=alert(1)>Zoë\n\ndata: []';
    await book(other, '101', guest);
    await page.getByText('Room 101').waitFor();

    await leader.stop('SIGKILL');
    await book(other, '102', 'Ada');
    await page.getByText('Room 102').waitFor();
    expect(await page.getByRole('listitem').allTextContents()).toEqual([
      'Room 102: Ada (held)',
      `Room 101: ${guest} (held)`,
    ]);
    expect(await page.locator('img').count()).toBe(0);
  },
);

itInBrowser('the page says that its server is cut off, and recovers after a failed attempt', async (open) => {
  const [shown, other] = (await startServers(2)).servers;
  const page = await open(shown.url);
  await page.getByText('There are no bookings.').waitFor();
  await other.stop('SIGKILL');
  await page.getByText('cut off').waitFor();
  for (let count = 0; count < 2; count += 1) await page.waitForRequest(/values/);
  await other.start();
  await book(other, '101', 'Ada');
  await page.getByText('Room 101').waitFor();
  expect(await page.getByRole('status').textContent()).toBe('');
});

itInBrowser('the page notices a frozen server, and recovers when it runs again', async (open) => {
  const [server] = (await startServers(1)).servers;
  const page = await open(server.url);
  await page.getByText('There are no bookings.').waitFor();
  server.signal('SIGSTOP');
  await page.getByText('may be out of date').waitFor();
  server.signal('SIGCONT');
  await book(server, '101', 'Ada');
  await page.getByText('Room 101').waitFor();
  expect(await page.getByRole('status').textContent()).toBe('');
});

itInBrowser('hidden tabs hold no connection, and catch up when they are shown', async (open) => {
  const [server] = (await startServers(1)).servers;
  // Every tab of a headless browser counts as visible.
  const setHidden = (value: boolean) => {
    Object.defineProperty(document, 'hidden', { value, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  };
  const first = await open(server.url);
  for (let tab = first, count = 1; count < 8; count += 1) {
    await tab.evaluate(setHidden, true);
    tab = await first.context().newPage();
    await tab.goto(server.url);
    await tab.getByText('There are no bookings.').waitFor();
  }
  await book(server, '101', 'Ada');
  await first.evaluate(setHidden, false);
  await first.getByText('Room 101').waitFor();
});

it('a removed member fails its live values and answers 503, but stays live', async () => {
  const { servers, endpoints } = await startServers(3);
  const [{ id, url }] = servers;
  const stream = await fetch(`${url}values?v=latest:`);
  expect(stream.headers.get('x-accel-buffering')).toBe('no');
  const removal = await runCli(['member', 'remove', id, '--endpoints', endpoints], testMachine({}));
  expect(removal).toMatchObject({ code: 0 });
  expect(await untilOutage(stream)).toContain('data: []');
  expect(await untilOutage(await fetch(stream.url))).not.toContain('data: []');
  const statuses = ['totals', 'ready', 'live'].map(async (path) => (await fetch(url + path)).status);
  expect(await Promise.all(statuses)).toEqual([503, 503, 200]);
});

/** Returns the text of a stream up to the event that fails its value with 503. */
async function untilOutage({ body }: Response): Promise<string> {
  let text = '';
  for await (const part of body.pipeThrough(new TextDecoderStream())) {
    text += part;
    if (text.includes('event: [0,503]')) return text;
  }
  throw new Error(`the stream has ended after ${text}`);
}

describe.skipIf(process.platform === 'win32')("the template's server", () => {
  const body = JSON.stringify({ room: '101', guest: 'Ada', from: 1, nights: 1 });

  /** Resolves once the server waits for the body. */
  async function beginBooking(url: string) {
    const headers = { expect: '100-continue', 'content-length': body.length };
    const booking = request(`${url}bookings`, { method: 'POST', headers }).on('error', () => {});
    await once(booking, 'continue');
    return booking;
  }

  it("finishes a request, and stops despite an open stream and a browser's spare connection", async () => {
    const [{ port, url, stop }] = (await startServers(1)).servers;
    await once(
      connect(port, '127.0.0.1').on('error', () => {}),
      'connect',
    );
    const stream = await fetch(`${url}values?v=latest:`);
    const booking = await beginBooking(url);
    const stopped = stop('SIGINT');
    expect(await stream.text()).toContain('data: []');
    expect((await once(booking.end(body), 'response'))[0].statusCode).toBe(200);
    expect(await stopped).toBe(0);
  });

  it('stops despite a request that never ends', async () => {
    const [{ url, stop }] = (await startServers(1)).servers;
    await beginBooking(url);
    expect(await stop('SIGTERM')).toBe(0);
  });

  it('does not wait for such a request after a further Ctrl-C', async () => {
    const [{ url, stop, signal }] = (await startServers(1)).servers;
    await beginBooking(url);
    const presses = setInterval(() => signal('SIGINT'), 500);
    onTestFinished(() => clearInterval(presses));
    expect(await stop('SIGINT')).toBe(130);
  });
});

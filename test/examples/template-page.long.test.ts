import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { connect } from 'kontiki/client';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/world/processes/free-ports.ts';
import { itInBrowser } from '../browser/browser.ts';
import { DIST } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

async function startServers(count: number) {
  const ports = await freePorts(2 * count);
  const members = ports.slice(count).map((port, at) => ({ id: `n${at}`, address: `127.0.0.1:${port}` }));
  const servers = members.map(({ id }, at) => {
    const env = {
      KONTIKI_ENDPOINTS: members.map(({ id, address }) => `${id}=${address}`).join(),
      KONTIKI_ID: id,
      KONTIKI_DIRECTORY: temporaryFolder(),
      PORT: String(ports[at]),
    };
    const file = join(DIST, 'examples/typescript/server.js');
    const child = spawn(process.execPath, [file], { env, stdio: ['ignore', 'pipe', 'ignore'] });
    onTestFinished(() => void child.kill('SIGKILL'));
    return { id, child, url: `http://127.0.0.1:${ports[at]}/` };
  });
  await Promise.all(servers.map(({ child }) => once(child.stdout, 'data')));
  return { members, servers };
}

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
    const { members, servers } = await startServers(3);
    const client = connect({ members, group: 'machine' });
    const { id } = await client.waitForLeader();
    await client.close();
    const [shown, other] = servers.filter((server) => server.id !== id);
    const page = await open(shown.url);
    await page.getByText('There are no bookings.').waitFor();

    const guest = '<img src=x onerror=alert(1)>Zoë\n\ndata: []';
    await book(other, '101', guest);
    await page.getByText('Room 101').waitFor();

    servers.find((server) => server.id === id).child.kill('SIGKILL');
    await book(other, '102', 'Ada');
    await page.getByText('Room 102').waitFor();
    expect(await page.getByRole('listitem').allTextContents()).toEqual([
      'Room 102: Ada (held)',
      `Room 101: ${guest} (held)`,
    ]);
    expect(await page.locator('img').count()).toBe(0);
  },
);

it.skipIf(process.platform === 'win32')(
  "an open stream does not keep the template's server from stopping",
  async () => {
    const [{ child, url }] = (await startServers(1)).servers;
    const reader = (await fetch(`${url}latest`)).body.getReader();
    expect(Buffer.from((await reader.read()).value).toString()).toBe('data: []\n\n');
    child.kill('SIGTERM');
    expect(await once(child, 'exit')).toEqual([0, null]);
  },
);

import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { serviceUnderFaults } from 'kontiki/lab';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';
import { ROUND, SMALL } from './small-runs.ts';

afterEach(() => void vi.unstubAllGlobals());

it.each([
  [
    'outage',
    ['TypeError ECONNREFUSED, then 0, finally 0', 'TypeError UND_ERR_CONNECT_TIMEOUT, then 0, finally 0'],
  ],
  [
    'lost-answer',
    ['UND_ERR_HEADERS_TIMEOUT', 'ECONNRESET', 'UND_ERR_SOCKET'].map(
      (code) => `TypeError ${code}, then 1, finally 1`,
    ),
  ],
  ['slow-request', ['TypeError ETIMEDOUT, then 0, finally 1']],
  ['error-response', ['busy, then 0, finally 0', '504, then 1, finally 1']],
] as const)(
  'under the fault %s, fetch has these results and numbers of effects: %j',
  async (kind, expected) => {
    const seen = new Set<string>();
    const { coverage } = await serviceUnderFaults({
      ...ROUND,
      faults: [kind],
      world: () => ({ effects: 0, result: '' }),
      fetch: (_request, world) => Response.json(++world.effects),
      async app(_cluster, { world }) {
        const result = await fetch('https://pay.test/charges').then(
          ({ status }) => (status === 429 || status === 503 ? 'busy' : status),
          ({ name, cause }) => `${name} ${cause.code}`,
        );
        world.result = `${result}, then ${world.effects}`;
      },
      check: (_cluster, { result, effects }) => seen.add(`${result}, finally ${effects}`),
    });
    expect(seen).toEqual(new Set(['200, then 1, finally 1', ...expected]));
    expect(coverage).toBe(1);
  },
);

it('an outage refuses a call of `outside` without its effect, unless that kind is left out', async () => {
  const test = (kind: 'outage' | 'lost-answer') =>
    serviceUnderFaults({
      ...ROUND,
      faults: [kind],
      world: (): number[] => [],
      app: (_cluster, { outside, world }) => outside('mail', () => world.push(1)).catch(() => {}),
      check: (_cluster, mails) => mails.length === 1,
    });
  await expect(test('outage')).rejects.toThrow("the request 'mail' was refused");
  await test('lost-answer');
});

it('the handler gets the whole request, even if its caller aborts it on the way', async () => {
  await serviceUnderFaults({
    ...SMALL,
    world: (): unknown[] => [],
    async fetch(request, world) {
      world.push([request.method, request.headers.get('key'), await request.clone().text()]);
      return new Response(await request.blob());
    },
    async app() {
      const controller = new AbortController();
      const send = (body: string) =>
        fetch(
          new Request('https://a.test/b', {
            method: 'PUT',
            headers: { key: 'k' },
            body,
            signal: controller.signal,
          }),
        );
      const response = await send('first');
      expect([response.url, await response.text()]).toEqual(['https://a.test/b', 'first']);
      const second = send('second');
      controller.abort();
      for (const { reason } of (await Promise.allSettled([second, send('third')])).map(Object))
        expect(reason?.name).toBe('AbortError');
    },
    check: (_cluster, world) =>
      expect(world).toEqual([
        ['PUT', 'k', 'first'],
        ['PUT', 'k', 'second'],
      ]),
  });
});

it('a job that lets the errors of fetch through passes, and so does an application that throws on a status', async () => {
  const options = { ...ROUND, faults: ['outage', 'error-response'], world: (): number[] => [] } as const;
  const charge = async () => {
    if (!(await fetch('https://pay.test')).ok) throw new Error('not charged');
  };
  for (const isJob of [true, false]) {
    const { coverage } = await serviceUnderFaults({
      ...options,
      fetch: (_request, charges) => Response.json(charges.push(1)),
      app: ({ jobs }) =>
        isJob ? jobs.schedule('bill', '0 3 * * *', charge, { retryDelayMs: 10 }) : charge(),
      check: (_cluster, charges) => charges.length > 0,
    });
    expect(coverage).toBe(1);
  }
});

it('an error after a retry that succeeded is not excused by the fault', async () => {
  const test = serviceUnderFaults({
    ...ROUND,
    faults: ['error-response'],
    fetch: () => new Response(),
    async app() {
      let retries = 0;
      while (!(await fetch('https://a.test')).ok) retries += 1;
      if (retries > 0) throw new Error('a broken invariant');
    },
  });
  await expect(test).rejects.toThrow('a broken invariant');
});

it('an installed stub gets its own arguments and the faults, and is put back', async () => {
  const stub = vi.fn(async () => ({ ok: true }));
  vi.stubGlobal('fetch', stub);
  const app = async () => expect((await fetch('/rates', { method: 'POST' })).ok).toBe(true);
  await serviceUnderFaults({ ...SMALL, app: (_cluster, { outside }) => outside('rates', app) });
  await expect(serviceUnderFaults({ ...ROUND, faults: ['error-response'], app })).rejects.toThrow(
    'n1 got status',
  );
  expect(stub).toHaveBeenCalledWith('/rates', { method: 'POST' });
  expect(fetch).toBe(stub);
});

it('a handler that returns no response fails the test', async () => {
  const test = serviceUnderFaults({
    ...SMALL,
    fetch: (() => {}) as never,
    app: () => fetch('https://a.test').catch(() => {}),
  });
  await expect(test).rejects.toThrow('returned no Response for GET https://a.test/');
});

it('neither a handler nor a spy reaches a real server, even over an open connection', async () => {
  let requests = 0;
  const server = createServer((_request, response) => response.end(`${++requests}`)).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const [real, url, socket] = [fetch, `http://127.0.0.1:${port}`, connect(port, '127.0.0.1')];
  await (await real(url)).text();
  const app = () => fetch(url).catch(() => {});
  vi.stubGlobal('fetch', vi.fn(real));
  for (const handler of [
    undefined,
    () => fetch(url),
    () => connect(port, '127.0.0.1'),
    () => socket.write('GET / HTTP/1.0\r\n\r\n'),
  ])
    await expect(serviceUnderFaults({ ...SMALL, app, fetch: handler as never })).rejects.toThrow(
      'cannot run in a simulation',
    );
  expect(await (await real(url)).text()).toBe('2');
});

it('Response.error() from the handler is a failure of the network', async () => {
  const test = serviceUnderFaults({
    ...SMALL,
    fetch: () => Response.error(),
    app: () => fetch('https://pay.example'),
  });
  await expect(test).rejects.toThrow('fetch failed');
});

it('a backup to a file is refused before it creates one, and a backup to a function works', async () => {
  const folder = temporaryFolder();
  let bytes = 0;
  const test = serviceUnderFaults({
    ...SMALL,
    async app(cluster) {
      await cluster.backup(async (chunks) => {
        for await (const chunk of chunks) bytes += chunk.length;
      });
      await cluster.backup(`${folder}/latest.backup`);
    },
  });
  await expect(test).rejects.toThrow('cluster.backup() to a file');
  expect(bytes).toBeGreaterThan(0);
  expect(readdirSync(folder)).toEqual([]);
});

import { once } from 'node:events';
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { servePage } from '../../../../cli/operate/console/server.ts';
import { kontiki } from '../../../support/cli.ts';

const PAGE = '<script>the page</script>';

async function served() {
  const calls = [];
  const server = await servePage(PAGE, 0, async (name, body, send) => {
    calls.push([name, body]);
    send({ result: 'the answer', ageMs: 0 });
  });
  onTestFinished(() => server[Symbol.asyncDispose]());
  const { port, pathname: base, origin } = new URL(server.url);
  const ask = async (method, path, headers = {}, body = method === 'POST' ? '{}' : undefined) => {
    const [response] = await once(
      request({ host: '127.0.0.1', port, method, path, headers }).end(body),
      'response',
    );
    return { status: response.statusCode, headers: response.headers, body: await text(response) };
  };
  return { calls, port, base, origin, ask };
}

it('a request without the token, from another origin or with another Host gets nothing', async () => {
  const { calls, port, base, ask } = await served();
  const { base: other } = await served();
  for (const [prefix, headers] of [
    ['/', {}],
    [other, {}],
    [`${base.slice(0, -2)}/`, {}],
    [base, { origin: 'https://example.com' }],
    [base, { origin: 'null' }],
    [base, { origin: 'http://127.0.0.1:1' }],
    [base, { host: `example.com:${port}` }],
    [base, { host: `localhost.example.com:${port}`, origin: `http://localhost.example.com:${port}` }],
  ])
    for (const answer of [await ask('GET', prefix, headers), await ask('POST', `${prefix}api/act`, headers)])
      expect(answer).toMatchObject({
        status: 403,
        body: expect.stringMatching(/^Open the whole address[^/]*$/),
      });
  expect((await ask('GET', `${base}api/act`)).status).toBe(403);
  expect(calls).toEqual([]);
});

it('the page gets in, also through a tunnel with another port, and can load nothing else', async () => {
  const { base, origin, ask } = await served();
  for (const headers of [
    { origin },
    { host: 'localhost:9', origin: 'http://localhost:9' },
    { host: '[::1]:9' },
  ]) {
    expect((await ask('GET', base, headers)).body).toBe(PAGE);
    expect((await ask('POST', `${base}api/snapshot`, headers)).body).toContain('the answer');
  }
  const policy = (await ask('GET', base)).headers['content-security-policy'];
  expect(policy).toMatch(/^default-src 'none'; script-src 'sha256-[^ ]+'; .*frame-ancestors 'none'/);
  expect(policy).not.toContain('unsafe');
});

it('a body that is no JSON, and a port that is taken, are explained', async () => {
  const { calls, port, base, ask } = await served();
  expect(await ask('POST', `${base}api/rows`, {}, '{')).toMatchObject({ status: 400 });
  expect(calls).toEqual([]);
  await expect(servePage(PAGE, Number(port), async () => {})).rejects.toThrow(/--port: .*EADDRINUSE/);
});

it('kontiki console names each invalid option before it connects', async () => {
  const { code, err } = await kontiki('console', '--port', 'http', '--backup', import.meta.dirname);
  expect(code).toBe(2);
  expect(err).toMatch(/--port.*--backup: expected the folder/);
});

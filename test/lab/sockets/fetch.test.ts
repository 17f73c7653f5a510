import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { between } from './support.ts';

const answer: http.RequestListener = async (request, response) => {
  const [, kind, detail = ''] = String(request.url).split('/');
  const body = await text(request).catch(() => '');
  if (kind === 'to') response.writeHead(Number(detail), { location: '/echo' }).end('moved');
  else if (kind === 'loop') response.writeHead(307, { location: '/loop' }).end();
  else if (kind === 'packed')
    response
      .writeHead(200, { 'content-encoding': detail })
      .end((detail === 'br' ? brotliCompressSync : gzipSync)('a'));
  else response.end(`${request.method} ${request.headers['content-type']} ${body}`);
};

async function exercise(origin: string): Promise<unknown[]> {
  const post = { method: 'POST', body: 'a' };
  const requests: [string, () => RequestInit][] = [
    ['echo', () => ({ method: 'DELETE', body: 'é' })],
    ['echo', () => ({ method: 'HEAD' })],
    [
      'echo',
      () => ({ ...post, body: new ReadableStream(), duplex: 'half', signal: AbortSignal.timeout(20) }),
    ],
    ...[301, 302, 303, 307, 308].flatMap((status) =>
      ['POST', 'PUT'].map((method): [string, () => RequestInit] => [
        `to/${status}`,
        () => ({ ...post, method }),
      ]),
    ),
    ['to/307', () => ({ redirect: 'manual' })],
    ['to/307', () => ({ redirect: 'error' })],
    ['loop', () => post],
    ['packed/gzip', () => ({})],
    ['packed/br', () => ({})],
  ];
  const results: unknown[] = [];
  for (const [path, init] of requests) {
    const result = await fetch(`${origin}/${path}`, init()).then(
      async (one) => [
        one.status,
        one.redirected,
        one.url.slice(origin.length),
        one.body && (await one.text()),
      ],
      ({ name, cause }) => [name, cause?.message],
    );
    results.push([path, result]);
  }
  return results;
}

it('fetch between workers gives the same results as the real one', async () => {
  await using server = http.createServer(answer).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const real = await exercise(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  server.closeAllConnections();
  expect(
    await between(
      () => http.createServer(answer).listen(80),
      () => exercise('http://w1.test'),
    ),
  ).toEqual(real);
});

it('a redirect to another host reaches the option `fetch`', async () => {
  const result = await between(
    () =>
      http
        .createServer((_request, response) =>
          response.writeHead(307, { location: 'https://pay.test/' }).end(),
        )
        .listen(80),
    async () => (await fetch('http://w1.test', { method: 'POST', body: 'a' })).json(),
  );
  expect(result).toEqual({ url: 'https://pay.test/', body: 'a' });
});

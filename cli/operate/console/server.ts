// The HTTP side of the console. It acts with the operator's rights, so it admits only the page that has its address.
import { hash, randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { InvalidInput } from '../cluster/failures.ts';
import type { Message } from './protocol.ts';

/** Answers a call through `send`, and never rejects. `signal` aborts when the page abandons the call. */
export type Answer = (
  name: string,
  request: unknown,
  send: (message: Message<unknown>) => void,
  signal: AbortSignal,
) => Promise<void>;

const REQUEST_BYTES_MAX = 1 << 20;
/** A tunnel can have any port. Any other name may be that of a foreign site which resolves to the loopback (DNS rebinding). */
const LOOPBACK = /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/;

/** @param port - 0 takes a free one. @throws InvalidInput if the port cannot be used. */
export async function servePage(
  page: string,
  port: number,
  answer: Answer,
): Promise<AsyncDisposable & { readonly url: string }> {
  // The token is in the path and not in a cookie, because a browser sends its cookies to every port of a host.
  const base = `/${randomBytes(24).toString('base64url')}/`;
  const headers = headersFor(page);
  const server = createServer((request, response) => {
    const { method, url = '' } = request;
    const path = isAdmitted(request, base) ? url.slice(base.length) : null;
    response.setHeaders(headers);
    if (method === 'GET' && path === '')
      response.setHeader('content-type', 'text/html; charset=utf-8').end(page);
    else if (method === 'POST' && path?.startsWith('api/'))
      void serveCall(path.slice('api/'.length), request, response, answer);
    else response.writeHead(403, { 'content-type': 'text/plain' }).end(REFUSAL);
  });
  await once(server.listen(port, '127.0.0.1'), 'listening').catch(({ code }: NodeJS.ErrnoException) => {
    throw new InvalidInput(`--port: cannot listen on 127.0.0.1:${port} (${code}). Choose another port`);
  });
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${base}`,
    async [Symbol.asyncDispose]() {
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}

const REFUSAL = 'Open the whole address that `kontiki console` has printed. It changes at each start.\n';

function isAdmitted({ url = '', headers: { host = '', origin } }: IncomingMessage, base: string): boolean {
  const digestOf = (text: string): Buffer => hash('sha256', text, 'buffer');
  const hasToken = timingSafeEqual(digestOf(url.slice(0, base.length)), digestOf(base));
  return hasToken && LOOPBACK.test(host) && (origin === undefined || origin === `http://${host}`);
}

function headersFor(page: string): Map<string, string> {
  const [, script = ''] = /<script>(.*)<\/script>/s.exec(page) ?? [];
  const policy = [
    "default-src 'none'",
    `script-src 'sha256-${hash('sha256', script, 'base64')}'`,
    "connect-src 'self'",
    'img-src data:',
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ];
  return new Map([
    ['content-security-policy', policy.join('; ')],
    ['cache-control', 'no-store'],
    ['referrer-policy', 'same-origin'],
    ['x-content-type-options', 'nosniff'],
    ['cross-origin-opener-policy', 'same-origin'],
    ['cross-origin-resource-policy', 'same-origin'],
  ]);
}

async function serveCall(
  name: string,
  request: IncomingMessage,
  response: ServerResponse,
  answer: Answer,
): Promise<void> {
  const isSmall = Number(request.headers['content-length']) <= REQUEST_BYTES_MAX;
  const body = isSmall ? await json(request).catch(() => undefined) : undefined;
  const abandoned = new AbortController();
  response.on('close', () => abandoned.abort());
  response.writeHead(body === undefined ? 400 : 200, { 'content-type': 'application/x-ndjson' });
  const send = (message: Message<unknown>): void => void response.write(`${JSON.stringify(message)}\n`);
  if (body === undefined) send({ failure: { message: 'expected JSON of at most 1 MiB', advice: null } });
  else await answer(name, body, send, abandoned.signal);
  response.end();
}

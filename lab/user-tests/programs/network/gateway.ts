// Lets a client of `node:http`, such as a provider's library, reach the option `fetch` and the hosts of `serve`.
import { isUtf8 } from 'node:buffer';
import http from 'node:http';
import { duplexPair } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import type { FetchArguments } from '../../sandbox/application/fetch.ts';
import { refuse } from '../../sandbox/application/refusal.ts';
import { headersOf } from '../../sandbox/sockets/fetch-over-socket.ts';
import type { Address, HttpUse, Origin, Wire } from '../../sandbox/sockets/route.ts';

export type Fetch = (given: FetchArguments, origin: Origin | undefined) => Promise<Response>;

/** The codes with which a socket fails, for those of `fetch`. Any other failure resets the connection. */
const SOCKET_CODES: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'ECONNREFUSED',
  ETIMEDOUT: 'ETIMEDOUT',
  UND_ERR_CONNECT_TIMEOUT: 'ETIMEDOUT',
  UND_ERR_HEADERS_TIMEOUT: 'ETIMEDOUT',
  UND_ERR_BODY_TIMEOUT: 'ETIMEDOUT',
};

/** Returns a connection to an HTTP server that passes each request on to `fetch`, and so has all its faults. */
export function gatewayTo(
  { host, port }: Address,
  use: HttpUse,
  thread: SimulatedThread,
  fetch: Fetch,
): Wire {
  const [near, far] = duplexPair();
  const abort = new AbortController();
  const base = `${use.scheme}://${host.includes(':') ? `[${host}]` : host}:${port}`;
  const pass = async (request: http.IncomingMessage, response: http.ServerResponse): Promise<void> => {
    const origin = use.originOf();
    const bytes = await buffer(request);
    // A failure shows a body that is text.
    const body = isUtf8(bytes) ? bytes.toString() || null : bytes;
    const init = {
      method: request.method as string,
      headers: headersOf(request),
      body,
      signal: abort.signal,
    };
    const answer = await fetch([new URL(request.url as string, base), init], origin);
    response
      .writeHead(answer.status, answer.statusText || undefined, [...answer.headers].flat())
      .flushHeaders();
    for await (const chunk of answer.body ?? []) response.write(chunk);
    response.end();
  };
  const fail = (error: unknown): void => {
    const { code } = Object(Object(error).cause);
    if (code === 'UND_ERR_SOCKET') far.end();
    else near.destroy(Object.assign(new Error(), { code: SOCKET_CODES[code] ?? 'ECONNRESET' }));
  };
  const refuseOther = (): void =>
    void refuse(thread, `a WebSocket or a tunnel to ${host}:${port}`, 'Start its server as a worker');
  http
    .createServer({ keepAliveTimeout: 0 }, (request, response) => pass(request, response).catch(fail))
    .on('upgrade', refuseOther)
    .on('connect', refuseOther)
    .emit('connection', far);
  near.on('close', () => {
    abort.abort();
    far.destroy();
  });
  thread.schedule(0, `${thread.name} connects`, 'input', () => near.emit('connect'));
  return Object.assign(near, { reset: () => near.destroy() });
}

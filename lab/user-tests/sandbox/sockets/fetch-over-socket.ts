import http from 'node:http';
import { onAbort } from '../../../../src/platform/on-abort.ts';
import { Timer } from '../../../../src/platform/timer.ts';
import type { Address, Owner } from './route.ts';

/** These are the defaults of the real `fetch`. */
const [CONNECT_TIMEOUT_MS, HEADERS_TIMEOUT_MS] = [10_000, 300_000];
const OF_CONNECTION = /^(connection|keep-alive|transfer-encoding|expect)$/i;
const WITHOUT_BODY = [204, 205, 304];

/** Returns the host and the port of a request, or null if it has no URL of HTTP. */
export function addressOfRequest(input: unknown): Address | null {
  const url = URL.parse(String(Object(input).url ?? input));
  if (url === null || !/^https?:$/.test(url.protocol)) return null;
  return { host: url.hostname, port: Number(url.port || (url.protocol === 'https:' ? 443 : 80)) };
}

/** Does the work of `fetch` on a new simulated connection, and fails as `fetch` does. It follows no redirect. */
export async function fetchOverSocket(
  { thread }: Owner,
  to: Address,
  [input, init]: Parameters<typeof fetch>,
): Promise<Response> {
  const signal: AbortSignal | undefined = init?.signal ?? Object(input).signal;
  const request = new Request(input, { ...init, signal: null });
  const body = request.body === null ? undefined : Buffer.from(await request.arrayBuffer());
  signal?.throwIfAborted();
  const { pathname, search, host } = new URL(request.url);
  const headers = { ...Object.fromEntries(request.headers), host };
  const sent = http.request({
    ...to,
    path: pathname + search,
    method: request.method,
    headers,
    agent: false,
  });
  const timer = new Timer(thread.clock);
  const failAfter = (ms: number, name: string, code: string): void =>
    timer.start(
      ms,
      () =>
        void sent.destroy(
          Object.assign(new Error(`${name} Timeout Error`), { name: `${name}TimeoutError`, code }),
        ),
    );
  const failure = (message: string, cause: Error): unknown =>
    signal?.aborted ? signal.reason : new TypeError(message, { cause });
  const stopListening = onAbort(signal, () => void sent.destroy());
  failAfter(CONNECT_TIMEOUT_MS, 'Connect', 'UND_ERR_CONNECT_TIMEOUT');
  sent.once('socket', (socket) =>
    socket.once('connect', () => failAfter(HEADERS_TIMEOUT_MS, 'Headers', 'UND_ERR_HEADERS_TIMEOUT')),
  );
  sent.once('close', () => {
    timer.stop();
    stopListening();
  });
  const answer = await new Promise<http.IncomingMessage>((resolve, reject) => {
    sent.on('error', (cause) => reject(failure('fetch failed', cause)));
    sent.once('response', resolve).end(body);
  });
  timer.stop();
  return Object.defineProperty(
    responseOf(answer, (cause) => failure('terminated', cause)),
    'url',
    {
      value: request.url,
      configurable: true,
    },
  );
}

function responseOf(answer: http.IncomingMessage, failure: (cause: Error) => unknown): Response {
  const { statusCode: status = 200, statusMessage: statusText = '' } = answer;
  const init = { status, statusText, headers: headersOf(answer) };
  if (WITHOUT_BODY.includes(status)) {
    answer.resume();
    return new Response(null, init);
  }
  const body = new ReadableStream({
    start(controller) {
      answer.on('data', (chunk) => controller.enqueue(new Uint8Array(chunk)));
      answer.on('end', () => controller.close());
      answer.on('error', (cause) => controller.error(failure(cause)));
    },
    cancel: () => void answer.removeAllListeners('data').removeAllListeners('end').destroy(),
  });
  return new Response(body, init);
}

/** Returns the headers of a message, apart from those that concern only its connection. */
export function headersOf({ headersDistinct }: http.IncomingMessage): [string, string][] {
  return Object.entries(headersDistinct)
    .filter(([name]) => !OF_CONNECTION.test(name))
    .flatMap(([name, values = []]) => values.map((value): [string, string] => [name, value]));
}

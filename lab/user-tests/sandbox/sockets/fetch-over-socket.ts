import http from 'node:http';
import { onAbort } from '../../../../src/platform/on-abort.ts';
import { Timer } from '../../../../src/platform/timer.ts';
import { redirectOf } from './redirects.ts';
import type { Address, Owner } from './route.ts';

/** These are the defaults of the real `fetch`. */
const [CONNECT_TIMEOUT_MS, HEADERS_TIMEOUT_MS] = [10_000, 300_000];
const OF_CONNECTION = /^(connection|keep-alive|transfer-encoding|expect)$/i;
const WITHOUT_BODY = [204, 205, 304];
const FORMATS = new Map<string | undefined, ConstructorParameters<typeof DecompressionStream>[0]>([
  ['gzip', 'gzip'],
  ['deflate', 'deflate'],
  ['br', 'brotli'],
]);

/** Returns the host and the port of a request, or null if it has no URL of HTTP. */
export function addressOfRequest(input: unknown): Address | null {
  const url = URL.parse(String(Object(input).url ?? input));
  if (url === null || !/^https?:$/.test(url.protocol)) return null;
  return { host: url.hostname, port: Number(url.port || (url.protocol === 'https:' ? 443 : 80)) };
}

/**
 * Does the work of `fetch` on a new simulated connection, and fails as `fetch` does.
 *
 * @param redirects - The number of redirects that have led to this request.
 */
export async function fetchOverSocket(
  owner: Owner,
  to: Address,
  [input, init]: Parameters<typeof fetch>,
  redirects = 0,
): Promise<Response> {
  const signal: AbortSignal | undefined = init?.signal ?? Object(input).signal;
  const request = new Request(input, { ...init, signal: null });
  const body = await bodyOf(request, signal);
  signal?.throwIfAborted();
  const response = await exchange(owner, to, request, body, signal);
  const next = redirectOf(request, response, redirects);
  if (next === null)
    return Object.defineProperties(response, {
      url: { value: request.url, configurable: true },
      redirected: { value: redirects > 0, configurable: true },
    });
  await response.body?.cancel().catch(() => {});
  const { url, method, headers } = next;
  const given: Parameters<typeof fetch> = [
    url,
    { method, headers, body: method === request.method ? (body ?? null) : null, signal: signal ?? null },
  ];
  const there = addressOfRequest(url);
  return there !== null && owner.route.reaches(there)
    ? fetchOverSocket(owner, there, given, redirects + 1)
    : fetch(...given);
}

/** The signal also ends the wait for a stream. */
async function bodyOf(request: Request, signal: AbortSignal | undefined): Promise<Buffer | undefined> {
  if (request.body === null || signal?.aborted) return undefined;
  const aborted = Promise.withResolvers<never>();
  const stopListening = onAbort(signal, () => aborted.reject(signal?.reason));
  return Buffer.from(await Promise.race([request.arrayBuffer(), aborted.promise]).finally(stopListening));
}

async function exchange(
  { thread }: Owner,
  to: Address,
  request: Request,
  body: Buffer | undefined,
  signal: AbortSignal | undefined,
): Promise<Response> {
  const { pathname, search, host } = new URL(request.url);
  // Node.js would send the body of a DELETE without its length.
  const headers = {
    ...Object.fromEntries(request.headers),
    host,
    ...(body && { 'content-length': body.length }),
  };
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
  return responseOf(answer, request.method, (cause) => failure('terminated', cause));
}

function responseOf(
  answer: http.IncomingMessage,
  method: string,
  failure: (cause: Error) => unknown,
): Response {
  const { statusCode: status = 200, statusMessage: statusText = '' } = answer;
  const init = { status, statusText, headers: headersOf(answer) };
  if (method === 'HEAD' || WITHOUT_BODY.includes(status)) {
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
  const format = FORMATS.get(answer.headers['content-encoding']?.toLowerCase());
  return new Response(format ? body.pipeThrough(new DecompressionStream(format)) : body, init);
}

/** Returns the headers of a message, apart from those that concern only its connection. */
export function headersOf({ headersDistinct }: http.IncomingMessage): [string, string][] {
  return Object.entries(headersDistinct)
    .filter(([name]) => !OF_CONNECTION.test(name))
    .flatMap(([name, values = []]) => values.map((value): [string, string] => [name, value]));
}

import { hash, randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { BadBody, decode, encode } from './go-json.ts';
import type { ConfiguredToxic, TcpProxy } from './proxy.ts';
import { Refusal } from './refusal.ts';
import type { Registry } from './registry.ts';

/** The version of the real Toxiproxy whose API this server implements. */
const VERSION = '2.13.0';
const PLAIN_TEXT = 'text/plain; charset=utf-8';

interface ApiResponse {
  readonly status: number;
  readonly type?: string;
  readonly body?: string;
}

type Handler = (registry: Registry, names: readonly string[], body: () => unknown) => Promise<ApiResponse>;

const json = (value: unknown, status = 200): ApiResponse => ({
  status,
  type: 'application/json',
  body: encode(value),
});
const plainText = (status: number, body: string): ApiResponse => ({ status, type: PLAIN_TEXT, body });
const noContent: ApiResponse = { status: 204 };

const toxicJson = ({ attributes, name, type, stream, toxicity }: ConfiguredToxic): object => ({
  attributes,
  name,
  type,
  stream,
  toxicity,
});

/**
 * Returns the JSON form of a proxy. The empty `Logger` field is there because the real Toxiproxy returns it.
 */
const proxyJson = ({ name, settings, toxics }: TcpProxy): object => ({
  name,
  listen: settings.listen,
  upstream: settings.upstream,
  enabled: settings.enabled,
  Logger: {},
  toxics: toxics.map(toxicJson),
});

const changeProxy: Handler = async (registry, [name = ''], body) =>
  json(proxyJson(await registry.change(name, body())));
const changeToxic: Handler = async (registry, [proxy = '', toxic = ''], body) =>
  json(toxicJson(await registry.changeToxic(proxy, toxic, body())));

/**
 * The request handlers by URL path and HTTP method. In a path, `*` matches the name of a proxy or of a toxic
 * (an injected network fault).
 */
const routes: Readonly<Record<string, Readonly<Record<string, Handler>>>> = {
  version: {
    GET: async () => ({
      status: 200,
      type: 'application/json;charset=utf-8',
      body: `{"version": "${VERSION}"}\n`,
    }),
  },
  proxies: {
    GET: async (registry) => {
      // Build the JSON by hand to keep the proxies sorted by name. A JavaScript object would move
      // integer-like names to the front.
      const fields = registry.all.map((one) => `${encode(one.name)}:${encode(proxyJson(one))}`);
      return { status: 200, type: 'application/json', body: `{${fields.join()}}` };
    },
    POST: async (registry, _names, body) => json(proxyJson(await registry.create(body())), 201),
  },
  populate: { POST: populate },
  reset: {
    POST: async (registry) => {
      await registry.reset();
      return noContent;
    },
  },
  'proxies/*': {
    GET: async (registry, [name = '']) => json(proxyJson(registry.proxy(name))),
    POST: changeProxy,
    PATCH: changeProxy,
    DELETE: async (registry, [name = '']) => {
      registry.remove(name);
      return noContent;
    },
  },
  'proxies/*/toxics': {
    GET: async (registry, [name = '']) => json(registry.proxy(name).toxics.map(toxicJson)),
    POST: async (registry, [name = ''], body) => json(toxicJson(await registry.addToxic(name, body()))),
  },
  'proxies/*/toxics/*': {
    GET: async (registry, [proxy = '', toxic = '']) => json(toxicJson(registry.toxic(proxy, toxic))),
    POST: changeToxic,
    PATCH: changeToxic,
    DELETE: async (registry, [proxy = '', toxic = '']) => {
      await registry.removeToxic(proxy, toxic);
      return noContent;
    },
  },
};

async function populate(...[registry, , body]: Parameters<Handler>): Promise<ApiResponse> {
  const created: TcpProxy[] = [];
  const proxiesJson = (): object => ({ proxies: created.length === 0 ? null : created.map(proxyJson) });
  try {
    await registry.populate(body(), created);
    return json(proxiesJson(), 201);
  } catch (error) {
    const { message, status } = toRefusal(error);
    return json({ error: message, status, ...proxiesJson() }, status);
  }
}

/** Responds to one request to Toxiproxy's HTTP API. `text` is the complete request body, and an empty `authToken` admits every caller. */
export async function handle(
  registry: Registry,
  {
    request,
    text,
    authToken,
  }: { readonly request: IncomingMessage; readonly text: string; readonly authToken: string },
  response: ServerResponse,
): Promise<void> {
  const path = (request.url ?? '/').split('?')[0] ?? '/';
  if (path.includes('//')) {
    response.writeHead(301, { location: path.replaceAll(/\/{2,}/g, '/') }).end();
    return;
  }
  const parts = path.slice(1).split('/');
  const pattern = parts.map((part, at) => (at % 2 === 1 ? '*' : part)).join('/');
  const names = namesIn(parts);
  if (names === null) {
    write(response, plainText(400, '400 Bad Request'));
    return;
  }
  const isPath = parts.every((part) => part !== '' && !/%2f/i.test(part)) && Object.hasOwn(routes, pattern);
  const route = isPath ? routes[pattern] : undefined;
  if (route === undefined) {
    write(response, plainText(404, '404 page not found\n'));
    return;
  }
  response.setHeader('x-toxiproxy-request-id', randomBytes(10).toString('hex'));
  const handler = Object.hasOwn(route, request.method ?? '') ? route[request.method ?? ''] : undefined;
  if (handler === undefined) write(response, { status: 405 });
  else if (request.headers['user-agent']?.startsWith('Mozilla/') === true) {
    write(response, plainText(403, 'User agent not allowed\n'));
  } else if (!isAuthorized(request, authToken)) {
    response.setHeader('www-authenticate', 'Bearer');
    write(response, refusalResponse(new Refusal(401, 'missing or invalid auth token')));
  } else {
    write(response, await handler(registry, names, () => decode(text)).catch(refusalResponse));
  }
}

/** Compares digests, so that the time taken reveals neither the token nor its length. */
export function isAuthorized({ headers }: IncomingMessage, authToken: string): boolean {
  // Node.js decodes the bytes of a header as Latin-1.
  const given = Buffer.from(headers.authorization ?? '', 'latin1');
  return (
    authToken === '' ||
    timingSafeEqual(hash('sha256', given, 'buffer'), hash('sha256', `Bearer ${authToken}`, 'buffer'))
  );
}

/**
 * Returns the decoded names of the proxy and the toxic (injected network fault) in a URL path, or null if
 * their percent-encoding is invalid.
 */
function namesIn(parts: readonly string[]): string[] | null {
  try {
    return parts.filter((_, at) => at % 2 === 1).map(decodeURIComponent);
  } catch {
    return null;
  }
}

function refusalResponse(error: unknown): ApiResponse {
  const { status, message } = toRefusal(error);
  return plainText(status, `${encode({ error: message, status })}\n`);
}

/** Converts an error caused by the request into a Refusal, and rethrows any other error. */
function toRefusal(error: unknown): Refusal {
  if (error instanceof BadBody) return new Refusal(400, `bad request body: ${error.message}`);
  if (error instanceof Refusal) return error;
  throw error;
}

export async function bodyOf(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks).toString('utf8');
}

function write(response: ServerResponse, { status, type, body }: ApiResponse): void {
  if (type === PLAIN_TEXT) response.setHeader('x-content-type-options', 'nosniff');
  response.writeHead(status, type === undefined ? {} : { 'content-type': type }).end(body);
}

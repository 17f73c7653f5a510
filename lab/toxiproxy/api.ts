import { randomBytes } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { BadBody, decode, encode } from './go-json.ts';
import type { TcpProxy, ToldToxic } from './proxy.ts';
import { Refusal } from './refusal.ts';
import type { Registry } from './registry.ts';

/** The version of the real Toxiproxy whose API this server implements. */
const VERSION = '2.12.0';

interface Answer {
  readonly status: number;
  readonly type?: string;
  readonly body?: string;
}

type Handler = (registry: Registry, names: readonly string[], body: () => unknown) => Promise<Answer>;

const json = (value: unknown, status = 200): Answer => ({
  status,
  type: 'application/json',
  body: encode(value),
});
const done: Answer = { status: 204 };

const toldToxic = ({ attributes, name, type, stream, toxicity }: ToldToxic): object => ({
  attributes,
  name,
  type,
  stream,
  toxicity,
});

/**
 * Returns the JSON form of a proxy. The empty `Logger` field is there because the real Toxiproxy returns it.
 */
const toldProxy = ({ name, settings, toxics }: TcpProxy): object => ({
  name,
  listen: settings.listen,
  upstream: settings.upstream,
  enabled: settings.enabled,
  Logger: {},
  toxics: toxics.map(toldToxic),
});

const changeProxy: Handler = async (registry, [name = ''], body) =>
  json(toldProxy(await registry.change(name, body())));
const changeToxic: Handler = async (registry, [proxy = '', toxic = ''], body) =>
  json(toldToxic(await registry.changeToxic(proxy, toxic, body())));

/** The handlers by path and HTTP method. In a path, `*` matches a proxy or toxic name. */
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
      // Build the JSON by hand, because an object would move numeric names to the front.
      const fields = registry.all.map((one) => `${encode(one.name)}:${encode(toldProxy(one))}`);
      return { status: 200, type: 'application/json', body: `{${fields.join()}}` };
    },
    POST: async (registry, _names, body) => json(toldProxy(await registry.create(body())), 201),
  },
  populate: { POST: populate },
  reset: {
    POST: async (registry) => {
      await registry.reset();
      return done;
    },
  },
  'proxies/*': {
    GET: async (registry, [name = '']) => json(toldProxy(registry.proxy(name))),
    POST: changeProxy,
    PATCH: changeProxy,
    DELETE: async (registry, [name = '']) => {
      registry.remove(name);
      return done;
    },
  },
  'proxies/*/toxics': {
    GET: async (registry, [name = '']) => json(registry.proxy(name).toxics.map(toldToxic)),
    POST: async (registry, [name = ''], body) => json(toldToxic(await registry.addToxic(name, body()))),
  },
  'proxies/*/toxics/*': {
    GET: async (registry, [proxy = '', toxic = '']) => json(toldToxic(registry.toxic(proxy, toxic))),
    POST: changeToxic,
    PATCH: changeToxic,
    DELETE: async (registry, [proxy = '', toxic = '']) => {
      await registry.removeToxic(proxy, toxic);
      return done;
    },
  },
};

async function populate(...[registry, , body]: Parameters<Handler>): Promise<Answer> {
  const made: TcpProxy[] = [];
  const told = (): object => ({ proxies: made.length === 0 ? null : made.map(toldProxy) });
  try {
    await registry.populate(body(), made);
    return json(told(), 201);
  } catch (error) {
    const { message, status } = refusalIn(error);
    return json({ error: message, status, ...told() }, status);
  }
}

/** Responds to one request to Toxiproxy's HTTP API. `text` is the complete request body. */
export async function handle(
  registry: Registry,
  { request, text }: { readonly request: IncomingMessage; readonly text: string },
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
    write(response, { status: 400, type: 'text/plain; charset=utf-8', body: '400 Bad Request' });
    return;
  }
  const isPath = parts.every((part) => part !== '' && !/%2f/i.test(part)) && Object.hasOwn(routes, pattern);
  const route = isPath ? routes[pattern] : undefined;
  if (route === undefined) {
    write(response, { status: 404, type: 'text/plain; charset=utf-8', body: '404 page not found\n' });
    return;
  }
  response.setHeader('x-toxiproxy-request-id', randomBytes(10).toString('hex'));
  const handler = Object.hasOwn(route, request.method ?? '') ? route[request.method ?? ''] : undefined;
  if (handler === undefined) write(response, { status: 405 });
  else if (request.headers['user-agent']?.startsWith('Mozilla/') === true) {
    write(response, { status: 403, type: 'text/plain; charset=utf-8', body: 'User agent not allowed\n' });
  } else {
    write(response, await answerOf(() => handler(registry, names, () => decode(text))));
  }
}

/** Returns the decoded proxy and toxic names in a path, or null if their percent-encoding is invalid. */
function namesIn(parts: readonly string[]): string[] | null {
  try {
    return parts.filter((_, at) => at % 2 === 1).map(decodeURIComponent);
  } catch {
    return null;
  }
}

async function answerOf(answer: () => Promise<Answer>): Promise<Answer> {
  try {
    return await answer();
  } catch (error) {
    const { status, message } = refusalIn(error);
    return {
      status,
      type: 'text/plain; charset=utf-8',
      body: `${encode({ error: message, status })}\n`,
    };
  }
}

/** Converts an error caused by the request into a Refusal, and rethrows any other error. */
function refusalIn(error: unknown): Refusal {
  if (error instanceof BadBody) return new Refusal(400, `bad request body: ${error.message}`);
  if (error instanceof Refusal) return error;
  throw error;
}

export async function bodyOf(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks).toString('utf8');
}

function write(response: ServerResponse, { status, type, body }: Answer): void {
  if (type?.startsWith('text/plain') === true) response.setHeader('x-content-type-options', 'nosniff');
  response.writeHead(status, type === undefined ? {} : { 'content-type': type }).end(body);
}

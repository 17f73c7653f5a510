import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { addressOf, formatAddress, resolveListenAddress } from './address.ts';
import { bodyOf, handle, isAuthorized } from './api.ts';
import { Registry } from './registry.ts';
import { reportOf } from './upstream-failures.ts';

export interface ToxiproxyOptions {
  /** The host that the HTTP API listens on. Default: localhost. */
  readonly host?: string;
  /** The port of the HTTP API, or 0 for any free port. Default: 8474. */
  readonly port?: number;
  /**
   * The source of randomness for injected network faults (toxics), returning values in [0, 1). Default:
   * `Math.random`.
   */
  readonly random?: () => number;
  /** The token that each request must send as `Authorization: Bearer TOKEN`. Default: the API needs no token. */
  readonly authToken?: string;
}

const registries = new WeakMap<Toxiproxy, Registry>();

/**
 * Creates the proxies of a configuration file, with their toxics. Only the command line has such a file, so this is no
 * method of the public class.
 *
 * @throws Refusal
 */
export async function configure(toxiproxy: Toxiproxy, file: unknown): Promise<void> {
  await registries.get(toxiproxy)?.configure(file);
}

/**
 * A server that implements Toxiproxy's HTTP API. Any Toxiproxy client can use it to create proxies and to
 * delay, throttle, cut or reset their connections.
 *
 * ```ts
 * const toxiproxy = await Toxiproxy.start({ port: 0 });
 * const client = new ToxiproxyClient(toxiproxy.url);
 * ```
 */
export class Toxiproxy {
  /** The base URL of the HTTP API, to pass to a Toxiproxy client. */
  readonly url: string;
  readonly #server: Server;
  readonly #registry: Registry;
  readonly #shutdown: AbortController;

  private constructor(server: Server, registry: Registry, shutdown: AbortController) {
    this.#server = server;
    this.#registry = registry;
    this.#shutdown = shutdown;
    registries.set(this, registry);
    this.url = `http://${formatAddress(addressOf(server))}`;
  }

  /**
   * Starts the server.
   *
   * @throws Error if it cannot listen at the given host and port.
   */
  static async start(options: ToxiproxyOptions = {}): Promise<Toxiproxy> {
    const { host = 'localhost', port = 8474, random = Math.random, authToken = '' } = options;
    const registry = new Registry(random, reportOf(options));
    const shutdown = new AbortController();
    // Only clients close idle connections. If the server did too, a client could send a request on a
    // connection that has just closed, and fail.
    const server = createServer(
      { keepAliveTimeout: 0 },
      serializedHandler(registry, authToken, shutdown.signal),
    );
    const address = await resolveListenAddress({ host, port });
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(address, resolve);
    });
    return new Toxiproxy(server, registry, shutdown);
  }

  /**
   * Creates proxies, as `POST /populate` does.
   *
   * @throws Refusal
   */
  async populate(proxies: unknown): Promise<void> {
    await this.#registry.populate(proxies, []);
  }

  /** Closes the HTTP API, all proxies and their connections. */
  async close(): Promise<void> {
    this.#shutdown.abort();
    this.#registry.clear();
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

/**
 * Returns an HTTP request handler that runs requests that modify the same proxy one at a time. A request
 * joins the queue only when its body is complete, so a slow client blocks no others.
 */
function serializedHandler(
  registry: Registry,
  authToken: string,
  shutdown: AbortSignal,
): (request: IncomingMessage, response: ServerResponse) => void {
  const queue = new ChangeQueue();
  return (request, response) => {
    const fail = (error: unknown): void => {
      response.destroy(error instanceof Error ? error : new Error(String(error)));
    };
    if (!isAuthorized(request, authToken)) {
      // The request will be refused, so its body is not kept and it waits in no queue.
      handle(registry, { request, text: '', authToken }, response).catch(fail);
      return;
    }
    bodyOf(request).then((text) => {
      const respond = async (): Promise<void> => {
        if (shutdown.aborted) return;
        await handle(registry, { request, text, authToken }, response).catch(fail);
        // If the server was closed while this request was being handled, remove any proxy that the request
        // created, so that it does not keep listening.
        if (shutdown.aborted) registry.clear();
      };
      if (request.method === 'GET') respond();
      else queue.enqueue(request.url ?? '', respond);
    }, fail);
  };
}

/**
 * Runs the API requests that modify a proxy one at a time, because concurrent ones would interfere. Different
 * proxies have separate queues, because a request can take long: removing a `reset_peer` fault (toxic) waits
 * until its delayed connection reset has happened.
 */
class ChangeQueue {
  /**
   * The latest pending request for each proxy, by name, since the last request that affects all proxies (such
   * as `/reset`). Requests that create a proxy have no name in their path and share the empty key.
   */
  readonly #last = new Map<string, Promise<void>>();
  #lastOfAll: Promise<void> = Promise.resolve();

  enqueue(path: string, change: () => Promise<void>): void {
    const [, resource, proxy = ''] = path.split(/[/?]/);
    if (resource === 'proxies') {
      const done = (this.#last.get(proxy) ?? this.#lastOfAll).then(change);
      this.#last.set(proxy, done);
      done.then(() => {
        if (this.#last.get(proxy) === done) this.#last.delete(proxy);
      });
      return;
    }
    this.#lastOfAll = Promise.all([this.#lastOfAll, ...this.#last.values()]).then(change);
    this.#last.clear();
  }
}

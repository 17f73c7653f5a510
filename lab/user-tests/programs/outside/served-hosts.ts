import { sleep } from '../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { pick } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedNetwork } from '../../../worlds/world/simulated/network/network.ts';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { isBug } from '../errors.ts';
import { type NetworkCode, networkError } from './network-errors.ts';

type Handler = (request: Request) => Response | PromiseLike<Response>;

/** A process that makes or answers requests. */
export interface Party {
  readonly id: NodeId;
  readonly thread: SimulatedThread;
}

interface Server extends Party {
  readonly handler: Handler;
  /** Each function fails one piece of work that the process has yet to finish. */
  readonly pending: Set<() => void>;
}

/** The default of undici. */
const CONNECT_TIMEOUT_MS = 10_000;

/** A URL drops the default port of its scheme, and `serve` names no scheme. */
const withoutDefaultPort = (host: string): string => host.replace(/:(80|443)$/, '');

/** The hosts whose requests the user's own processes answer, as if behind a load balancer. */
export class ServedHosts {
  /** The hosts whose requests were left to the option `fetch`, in the order of their latest requests. */
  readonly passedOn = new Set<string>();
  readonly #expected: ReadonlySet<string> | undefined;
  readonly #network: SimulatedNetwork;
  readonly #onBug: (error: unknown) => void;
  /** A host stays here when its last server has gone, and then refuses connections. */
  readonly #servers = new Map<string, Set<Server>>();

  /** @param expected - The hosts that refuse connections until a process serves them. */
  constructor(
    network: SimulatedNetwork,
    expected: ReadonlySet<string> | undefined,
    onBug: (error: unknown) => void,
  ) {
    this.#expected = expected;
    this.#network = network;
    this.#onBug = onBug;
  }

  /** The hosts for which a process of this run has called `serve`. */
  get served(): Set<string> {
    return new Set(this.#servers.keys());
  }

  hasBeenServed(host: string): boolean {
    return this.#servers.has(withoutDefaultPort(host));
  }

  /** Returns whether a request to the host is for `answer`, and otherwise notes that it was passed on. */
  takes(host: string): boolean {
    const name = withoutDefaultPort(host);
    if (this.#servers.has(name) || this.#expected?.has(name)) return true;
    this.passedOn.delete(name);
    // A relative URL, which a stub may accept, has no host.
    if (name !== '') this.passedOn.add(name);
    return false;
  }

  /** @throws TypeError */
  serve(party: Party, host: string, handler: Handler, signal: AbortSignal): void {
    if (
      typeof handler !== 'function' ||
      typeof host !== 'string' ||
      URL.parse(`http://${host}`)?.host !== host.replace(/:80$/, '')
    )
      throw new TypeError("serve() expects a host such as 'api.example' or 'api:8080', and a function");
    const server: Server = { ...party, handler, pending: new Set() };
    const servers = this.#servers.getOrInsertComputed(withoutDefaultPort(host), () => new Set());
    if (!signal.aborted) servers.add(server);
    signal.addEventListener('abort', () => servers.delete(server));
    party.thread.onKill(() => {
      servers.delete(server);
      for (const fail of server.pending) fail();
    });
  }

  /** Passes a request to one of the servers of its host. Call it on `carrier`, which no fault affects. */
  async answer(request: Request, caller: Party, carrier: SimulatedThread): Promise<Response> {
    const { host } = new URL(request.url);
    const failure = (code: NetworkCode, message = 'fetch failed'): Error =>
      new TypeError(message, { cause: networkError(code, host) });
    const servers = [...(this.#servers.get(withoutDefaultPort(host)) ?? [])];
    if (servers.length === 0) throw failure('ECONNREFUSED');
    const server = pick(carrier.random, servers);
    const isCut = (): boolean =>
      this.#network.isCut({ from: caller.id, to: server.id }) ||
      this.#network.isCut({ from: server.id, to: caller.id });
    if (isCut()) {
      await sleep(carrier.clock, CONNECT_TIMEOUT_MS);
      throw failure('UND_ERR_CONNECT_TIMEOUT');
    }
    const onServer = async <Result>(
      work: () => Result | PromiseLike<Result>,
      message?: string,
    ): Promise<Result> => {
      const { promise: death, reject } = Promise.withResolvers<never>();
      const fail = (): void => reject(failure('ECONNRESET', message));
      if (!server.thread.alive) fail();
      server.pending.add(fail);
      const result = await Promise.race([server.thread.run(work), death]).finally(() =>
        server.pending.delete(fail),
      );
      if (isCut()) throw failure('ECONNRESET', message);
      return result;
    };
    const response = await onServer(() => this.#handle(server, request));
    const reader = response.body?.getReader();
    // The body can be a stream that the server still writes, so each chunk passes from its thread to the caller's.
    const pull = (controller: ReadableStreamDefaultController): Promise<void> =>
      new Promise((resolve) => {
        const deliver = (settle: () => void): void =>
          void caller.thread.run(settle).then(resolve, () => resolve());
        carrier
          .run(() => onServer(() => (reader as ReadableStreamDefaultReader).read(), 'terminated'))
          .then(
            ({ done, value }) => deliver(() => (done ? controller.close() : controller.enqueue(value))),
            (error) => deliver(() => controller.error(error)),
          );
      });
    const cancel = (): void => void server.thread.run(() => reader?.cancel()).catch(() => {});
    const body = reader === undefined ? null : new ReadableStream({ pull, cancel }, { highWaterMark: 0 });
    return Object.defineProperty(new Response(body, response), 'url', {
      value: request.url,
      configurable: true,
    });
  }

  /** A web server answers an error of its handler with the status 500. */
  async #handle({ handler }: Server, request: Request): Promise<Response> {
    try {
      const response = await handler(request);
      if (typeof response?.status === 'number') return response;
      throw new TypeError(`the handler returned no Response for ${request.method} ${request.url}`);
    } catch (error) {
      if (isBug(error)) this.#onBug(error);
      return new Response('Internal Server Error', { status: 500 });
    }
  }
}

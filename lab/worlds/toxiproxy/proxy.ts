import { connect, createServer, type Server, type Socket } from 'node:net';
import {
  type Address,
  addressOf,
  formatAddress,
  listenFailure,
  parseAddress,
  resolveListenAddress,
} from './address.ts';
import { Connection, type Direction, type NamedToxic } from './connection.ts';
import { type Report, UpstreamFailures } from './upstream-failures.ts';

export interface ProxySettings {
  readonly listen: string;
  readonly upstream: string;
  readonly enabled: boolean;
}

/**
 * An injected network fault (toxic), together with the `type` and `stream` strings from the API request that
 * created it.
 */
export interface ConfiguredToxic extends NamedToxic {
  readonly type: string;
  /**
   * The direction that the fault applies to, `upstream` or `downstream`, in the letter case that the API
   * request used.
   */
  readonly stream: string;
}

/**
 * A TCP proxy that listens at one address and forwards data to an upstream address, applying its injected
 * network faults (toxics) on the way.
 */
export class TcpProxy {
  readonly name: string;
  readonly #random: () => number;
  readonly #connections = new Set<Connection>();
  readonly #failures: UpstreamFailures;
  #settings: ProxySettings;
  #server: Server | null = null;
  #toxics: readonly ConfiguredToxic[] = [];

  constructor(name: string, settings: ProxySettings, random: () => number, report: Report) {
    this.name = name;
    this.#failures = new UpstreamFailures(name, report);
    this.#settings = { ...settings, enabled: false };
    this.#random = random;
  }

  get settings(): ProxySettings {
    return this.#settings;
  }

  /**
   * The proxy's injected network faults (toxics): first those on data sent upstream, then those on data sent
   * downstream, each in order of creation.
   */
  get toxics(): readonly ConfiguredToxic[] {
    const of = (direction: Direction): ConfiguredToxic[] =>
      this.#toxics.filter((toxic) => toxic.direction === direction);
    return [...of('upstream'), ...of('downstream')];
  }

  toxic(name: string): ConfiguredToxic | undefined {
    return this.#toxics.find((toxic) => toxic.name === name);
  }

  /** Whether `listen` is the proxy's address, or resolves to it. */
  async listensAt(listen: string): Promise<boolean> {
    if (listen === this.#settings.listen) return true;
    try {
      const resolve = async (text: string): Promise<string> => {
        const { host, port } = await resolveListenAddress(parseAddress(text));
        return formatAddress({ host: host === '::' || host === '0.0.0.0' ? '' : host, port });
      };
      return (await resolve(listen)) === (await resolve(this.#settings.listen));
    } catch {
      return false;
    }
  }

  /**
   * Applies new settings. Connections stay open if the settings are unchanged.
   *
   * @throws Error if the proxy cannot listen at the new address. It then keeps its previous settings.
   */
  async change(to: ProxySettings): Promise<void> {
    const before = this.#settings;
    const isMoved = !(await this.listensAt(to.listen));
    if (!isMoved && to.upstream === before.upstream && to.enabled === before.enabled) return;
    if (!to.enabled) {
      this.stop();
      this.#settings = { ...to, listen: isMoved ? to.listen : before.listen };
      return;
    }
    // Stop listening at the old address first, because the new one may be the same address under another name
    // and would then still be in use.
    this.#stopListening();
    try {
      this.#settings = { ...to, listen: await this.#listen(to.listen) };
    } catch (error) {
      if (before.enabled) await this.#listen(before.listen);
      throw error;
    }
    this.#closeConnections();
  }

  /** Stops listening and closes all connections. */
  stop(): void {
    this.#closeConnections();
    this.#stopListening();
    this.#settings = { ...this.#settings, enabled: false };
  }

  async addToxic(toxic: ConfiguredToxic): Promise<void> {
    this.#toxics = [...this.#toxics, toxic];
    await this.#onEach((connection) => connection.add(toxic));
  }

  async updateToxic(toxic: ConfiguredToxic): Promise<void> {
    this.#toxics = this.#toxics.map((known) => (known.name === toxic.name ? toxic : known));
    await this.#onEach((connection) => connection.update(toxic));
  }

  async removeToxic(toxic: ConfiguredToxic): Promise<void> {
    this.#toxics = this.#toxics.filter(({ name }) => name !== toxic.name);
    await this.#onEach((connection) => connection.remove(toxic));
  }

  async #onEach(change: (connection: Connection) => Promise<void>): Promise<void> {
    await Promise.all([...this.#connections].map(change));
  }

  async #listen(listen: string): Promise<string> {
    let address: Address;
    try {
      address = parseAddress(listen === '' ? ':0' : listen);
    } catch (error) {
      throw new Error(`listen tcp: ${error instanceof Error ? error.message : String(error)}`);
    }
    // Allow half-open sockets, so that Node does not close a socket as soon as its peer does. Injected faults
    // (toxics) may have to delay the close.
    const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (client) =>
      this.#accept(client),
    );
    await new Promise<void>((resolve, reject) => {
      const fail = (error: Error): void => reject(listenFailure(address, error));
      server.once('error', fail);
      resolveListenAddress(address).then(
        ({ host, port }) => server.listen(host === '' ? { port } : { host, port }, resolve),
        fail,
      );
    });
    this.#server = server;
    return formatAddress(addressOf(server));
  }

  /** Releases the port immediately. Existing connections stay open. */
  #stopListening(): void {
    this.#server?.close();
    this.#server = null;
  }

  #closeConnections(): void {
    for (const connection of this.#connections) connection.close();
    this.#connections.clear();
  }

  #accept(client: Socket): void {
    client.on('error', () => {});
    const address = this.#settings.upstream;
    const listener = this.#server;
    const refuse = (error: Error): void => {
      client.destroy();
      if (listener === this.#server) this.#failures.add(address, error);
    };
    let upstream: Address;
    try {
      upstream = parseAddress(address);
    } catch (error) {
      refuse(error as Error);
      return;
    }
    const host = upstream.host === '' ? 'localhost' : upstream.host;
    const server = connect({ host, port: upstream.port, allowHalfOpen: true });
    server.once('error', refuse);
    server.once('connect', () => {
      // The connection to the upstream server is now open. Remove the handler that drops the client when
      // connecting fails, because from here on the `Connection` decides when to close the client's socket.
      server.off('error', refuse).on('error', () => {});
      // Close both sockets if, while the connection to the upstream server was being opened, the client
      // disconnected or the proxy stopped listening at this address.
      if (client.destroyed || listener !== this.#server) {
        client.destroy();
        server.destroy();
        return;
      }
      const connection = new Connection(client, server, this.#toxics, this.#random);
      this.#connections.add(connection);
      for (const socket of [client, server]) {
        socket.once('close', () => {
          if (connection.isClosed) this.#connections.delete(connection);
        });
      }
      client.resume();
    });
  }
}

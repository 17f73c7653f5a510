import type { Clock } from '../../platform/clock.ts';
import { parseAddress } from '../address.ts';
import type { ClientHello, Dial, DialledChannel, DialOwner } from '../client-channel.ts';
import { DialledConnection, type DialTarget, type TcpDialSettings } from './dialled-connection.ts';
import { HandshakePacer } from './handshake-pacer.ts';
import type { Activity } from './liveness/keep-alive.ts';
import { credentialsKey } from './tls/credentials-key.ts';

/**
 * Returns a `Dial` that connects a client to replicas that use `tcpTransport`. All such dials in a process
 * share one connection per replica, provided that they have the same clock, timeouts and TLS credentials.
 */
export function tcpDial(settings: TcpDialSettings): Dial {
  const pool = pools.getOrInsertComputed(settings.clock, () => new ConnectionPool(settings.clock));
  const timeouts = new Map<string, number>();
  return ({ id, address: text }, hello, owner) => {
    const address = parseAddress(text);
    if (typeof address === 'string') {
      queueMicrotask(() => owner.closed(address));
      return { send: () => {}, queuedBytes: 0, close: () => {} };
    }
    // The credentials are read once, so that a connection always uses those that it is filed under.
    const credentials = settings.tls?.certificates.reload();
    const { handshakeTimeoutMs, keepAliveMs } = settings;
    const endpoint = [text, handshakeTimeoutMs, keepAliveMs, credentials && credentialsKey(credentials)].join(
      ' ',
    );
    const timeoutsInARow = timeouts.get(text) ?? 0;
    timeouts.delete(text);
    const target = { id, address, settings, credentials, activity: pool.activity, timeoutsInARow };
    const noteTimeouts = (count: number): void => {
      if (count > 0) timeouts.set(text, count);
    };
    return new PooledChannel(pool, {
      endpoint,
      target,
      hello,
      owner,
      noteTimeouts,
    });
  };
}

const pools = new WeakMap<Clock, ConnectionPool>();

interface DialRequest {
  /** The address and the settings. Requests may share a connection only if these are equal. */
  readonly endpoint: string;
  readonly target: DialTarget;
  readonly hello: ClientHello;
  readonly owner: DialOwner;
  /** Passes the `timeoutsInARow` of a connection that has ended on to the client's next one. */
  noteTimeouts(count: number): void;
}

/** The connections of all clients that use one clock. */
class ConnectionPool {
  /**
   * All connections are pinged while any of them is in use. If several machines lose power together, a client
   * therefore detects all the failures at once, and not one by one as it fails over.
   */
  readonly activity: Activity = { sends: 0 };
  readonly #connections = new Map<string, Set<DialledConnection>>();
  readonly pacer: HandshakePacer;

  constructor(clock: Clock) {
    this.pacer = new HandshakePacer(clock);
  }

  /** Whether the request would start a TLS handshake, and not share a connection. */
  needsTlsHandshake(request: DialRequest): boolean {
    return request.target.credentials !== undefined && this.#sharedWith(request) === undefined;
  }

  /** A request without an id takes a connection to any replica, because the replica may not accept another. */
  #sharedWith({ endpoint, target }: DialRequest): DialledConnection | undefined {
    for (const connection of this.#connections.get(endpoint) ?? [])
      if (connection.hasRoom && (target.id === '' || target.id === connection.id)) return connection;
    return undefined;
  }

  connectionFor(request: DialRequest): DialledConnection {
    const shared = this.#sharedWith(request);
    if (shared !== undefined) return shared;
    const { endpoint, target } = request;
    const connections = this.#connections.get(endpoint) ?? new Set();
    const connection = new DialledConnection(target, () => {
      connections.delete(connection);
      if (connections.size === 0) this.#connections.delete(endpoint);
    });
    this.#connections.set(endpoint, connections.add(connection));
    return connection;
  }
}

/** A channel on one of the pool's connections. */
class PooledChannel implements DialledChannel {
  readonly #pool: ConnectionPool;
  readonly #request: DialRequest;
  #channel: DialledChannel;

  constructor(pool: ConnectionPool, request: DialRequest) {
    this.#pool = pool;
    this.#request = request;
    const open = (): void => {
      this.#channel = this.#open();
    };
    // This placeholder represents the channel while the TLS handshake waits for its turn.
    this.#channel = {
      send: () => {},
      queuedBytes: 0,
      close: (reason) => {
        if (cancel?.()) request.owner.closed(reason);
      },
    };
    const cancel = pool.needsTlsHandshake(request)
      ? pool.pacer.schedule(request.target.address.host, open)
      : null;
    if (cancel === null) open();
  }

  get queuedBytes(): number {
    return this.#channel.queuedBytes;
  }

  send(message: Uint8Array): void {
    this.expectNews();
    this.#channel.send(message);
  }

  expectNews(): void {
    this.#pool.activity.sends += 1;
  }

  close(reason: string): void {
    this.#channel.close(reason);
  }

  #open(): DialledChannel {
    const { hello, owner, noteTimeouts } = this.#request;
    const connection = this.#pool.connectionFor(this.#request);
    // An idle connection may be dead. Opening a channel has no timeout, so the keep-alive check must run.
    this.expectNews();
    return connection.open(hello, {
      opened: (welcome) => owner.opened(welcome),
      receive: (message) => owner.receive(message),
      refused: (refusal) => owner.refused?.(refusal),
      silent: (isSilent) => owner.silent?.(isSilent),
      absent: () => owner.absent?.(),
      closed: (reason) => {
        noteTimeouts(connection.timeoutsInARow);
        owner.closed(reason);
      },
    });
  }
}

import { connect, createServer, type Server, type Socket } from 'node:net';
import { afterEach } from 'vitest';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import type { Envelope, Message } from '../../../src/raft/message.ts';
import type { Peer, Transport, TransportEvent, TransportIdentity } from '../../../src/transport/contract.ts';
import { encodeFrame, FrameReader } from '../../../src/transport/frame.ts';
import { decodeHello, encodeHello, encodeWelcome } from '../../../src/transport/handshake.ts';
import { type TcpTransport, tcpTransport } from '../../../src/transport/tcp/transport.ts';
import type { TcpTransportOptions } from '../../../src/transport/tcp-settings.ts';
import { encodeEnvelope } from '../../../src/transport/wire.ts';
import { appendEntries } from '../../support/messages.ts';
import { until as poll } from '../../support/waiting.ts';

const clock = nodeClock();

export const until = (condition: () => boolean, what: string): Promise<void> =>
  poll(condition, { what, everyMs: 1 });

export const wait = (ms: number): Promise<void> => new Promise((resolve) => clock.setTimer(ms, resolve));

export const INCARNATION = '00000000000000aa';
export const OTHER_INCARNATION = '00000000000000bb';

export const identityOf = (
  id: string,
  clusterId: string | null = null,
  incarnation: string = INCARNATION,
): TransportIdentity => ({
  id,
  incarnation,
  boot: 1,
  clusterId,
});

export const envelope = (
  from: string,
  to: string,
  message: Message = { kind: 'BootstrapQuery', members: [] },
): Envelope => ({
  clusterId: null,
  group: 'default',
  from: { id: from, incarnation: INCARNATION, boot: 1 },
  to: { id: to, incarnation: null },
  message,
});

/** Returns an AppendEntries with one command of `bytes` bytes. */
export const append = (bytes: number, index = 1): Message =>
  appendEntries({
    term: 1,
    prev: [index - 1, index === 1 ? 0 : 1],
    entries: [{ kind: 'command', index, term: 1, payload: new Uint8Array(bytes) }],
  });

/** The endpoints and raw sockets of one test. */
export class TcpWorld {
  readonly #closers: (() => unknown)[] = [];
  readonly #dialled = new Set<RawPeer>();

  /** Returns an instance that is closed after each test. */
  static perTest(): TcpWorld {
    const instance = new TcpWorld();
    afterEach(() => instance.close());
    return instance;
  }

  async open(
    id: string,
    options: Partial<TcpTransportOptions> = {},
    clusterId: string | null = null,
  ): Promise<TcpReplica> {
    const transport = tcpTransport({ listen: '127.0.0.1:0', reconnect: { fromMs: 5, toMs: 20 }, ...options });
    const replica = new TcpReplica(id, transport);
    this.#closers.push(() => transport.close());
    await transport.open({
      identity: identityOf(id, clusterId),
      receive: (received) => replica.received.push(received),
      observe: (event) => replica.events.push(event),
      peerLost: (peer) => replica.lost.push(peer),
    });
    return replica;
  }

  /** Opens the replicas a and b, with b as the peer of a. */
  async pair(
    ofA: Partial<TcpTransportOptions> = {},
    ofB: Partial<TcpTransportOptions> = {},
  ): Promise<[a: TcpReplica, b: TcpReplica]> {
    const [a, b] = [await this.open('a', ofA), await this.open('b', ofB)];
    a.setPeers(b);
    return [a, b];
  }

  /** Drops the references to dialled connections that have closed. */
  removeClosed(): void {
    for (const raw of this.#dialled) if (raw.closed) this.#dialled.delete(raw);
  }

  /** Opens a raw connection that sends only what the test writes to it. */
  async dial(to: Peer): Promise<RawPeer> {
    const socket = connect(portOf(to.address), '127.0.0.1');
    const raw = new RawPeer(socket);
    this.#dialled.add(raw);
    await new Promise<void>((resolve, reject) => {
      socket.once('connect', resolve);
      socket.once('error', reject);
    });
    return raw;
  }

  /** Opens a raw connection and performs the handshake as `id`. */
  async dialAs(
    id: string,
    to: Peer,
    identityOverrides: { readonly incarnation?: string; readonly boot?: number } = {},
  ): Promise<RawPeer> {
    const raw = await this.dial(to);
    raw.frame(
      encodeHello({ sender: { ...identityOf(id), ...identityOverrides }, receiver: to.id, lane: 'data' }),
    );
    await until(() => raw.bodies.length > 0, 'the response to the hello');
    return raw;
  }

  /** Starts a raw server that passes each connection to `accept`. */
  async serve(id: string, accept: (raw: RawPeer) => void): Promise<Peer> {
    const sockets = new Set<Socket>();
    const server: Server = createServer((socket) => {
      sockets.add(socket);
      accept(new RawPeer(socket));
    });
    this.#closers.push(() => {
      for (const socket of sockets) socket.destroy();
      return new Promise((resolve) => server.close(resolve));
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const bound = server.address();
    const port = bound !== null && typeof bound === 'object' ? bound.port : 0;
    return { id, incarnation: null, address: `127.0.0.1:${port}` };
  }

  /** Starts a raw server that responds to every hello with a welcome, and passes the connection to `then`. */
  async welcome(id: string, then: (raw: RawPeer) => void, { hasUrgentLane = false } = {}): Promise<Peer> {
    return this.serve(id, (raw) => {
      raw.onBody = (body) => {
        raw.onBody = () => {};
        // By default, the fake peer leaves the urgent lane unanswered, so that all messages use one connection.
        if (Object(decodeHello(body)).lane === 'urgent' && !hasUrgentLane) return;
        raw.frame(encodeWelcome(identityOf(id)));
        then(raw);
      };
    });
  }

  async close(): Promise<void> {
    for (const raw of this.#dialled) raw.socket.destroy();
    this.#dialled.clear();
    for (const close of this.#closers.splice(0).reverse()) await close();
  }
}

export class TcpReplica implements Peer {
  readonly id: string;
  readonly incarnation = INCARNATION;
  readonly transport: TcpTransport;
  readonly received: Envelope[] = [];
  readonly events: TransportEvent[] = [];
  readonly lost: string[] = [];

  constructor(id: string, transport: TcpTransport) {
    this.id = id;
    this.transport = transport;
  }

  get address(): string {
    return this.transport.address;
  }

  setPeers(...peers: readonly Peer[]): void {
    this.transport.setPeers(peers.map(({ id, incarnation, address }) => ({ id, incarnation, address })));
  }

  /** Sends messages until `other` has received at least one more from this replica. */
  async reach(other: TcpReplica): Promise<void> {
    const receivedCount = (): number => other.received.filter(({ from }) => from.id === this.id).length;
    const before = receivedCount();
    await until(() => {
      (this.transport as Transport).send(envelope(this.id, other.id));
      return receivedCount() > before;
    }, `${this.id} to reach ${other.id}`);
  }

  async waitForEvent<K extends TransportEvent['kind']>(
    kind: K,
  ): Promise<Extract<TransportEvent, { kind: K }>> {
    const found = (): TransportEvent | undefined => this.events.find((event) => event.kind === kind);
    await until(() => found() !== undefined, `${this.id} to observe ${kind}`);
    return found() as Extract<TransportEvent, { kind: K }>;
  }
}

export class RawPeer {
  readonly socket: Socket;
  readonly bodies: Uint8Array[] = [];
  closed = false;
  chunks = 0;
  bytes = 0;
  onBody: (body: Uint8Array) => void = () => {};
  readonly #reader = new FrameReader(1 << 26);

  constructor(socket: Socket) {
    this.socket = socket;
    socket.on('error', () => {});
    socket.on('close', () => {
      this.closed = true;
    });
    socket.on('data', (chunk: Buffer) => {
      this.chunks += 1;
      this.bytes += chunk.length;
      this.#reader.push(chunk);
      for (let body = this.#reader.next(); body !== null; body = this.#reader.next()) {
        this.bodies.push(body);
        this.onBody(body);
      }
    });
  }

  write(bytes: Uint8Array | string): void {
    this.socket.write(bytes);
  }

  frame(body: Uint8Array): void {
    this.write(encodeFrame(body));
  }

  message(sent: Envelope): void {
    this.frame(encodeEnvelope(sent));
  }

  async waitForClose(): Promise<void> {
    await until(() => this.closed, 'the connection to be closed');
  }
}

function portOf(address: string): number {
  return Number(address.slice(address.lastIndexOf(':') + 1));
}

import { createServer, type Server, type Socket } from 'node:net';
import { registered } from '../../platform/lab-hooks.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { GroupId } from '../../raft/identity.ts';
import type { Envelope } from '../../raft/message.ts';
import { formatAddress, isWildcard } from '../address.ts';
import type { AcceptClient } from '../client-channel.ts';
import type {
  FoundBy,
  LocalEndpoint,
  Peer,
  Transport,
  TransportIdentity,
  TransportStats,
} from '../contract.ts';
import { newCounters } from '../counters.ts';
import { MalformedFrame, TransportFailed } from '../errors.ts';
import { frameHeadBytes, sealFrame } from '../frame.ts';
import { type Lane, laneOf } from '../lane.ts';
import type { NewCallers } from '../node-hooks.ts';
import { PeerTable } from '../peer-table.ts';
import { type TcpSettings, type TcpTransportOptions, tcpSettings } from '../tcp-settings.ts';
import { encodeInPieces } from '../wire.ts';
import { tcpAddressMistake } from './address-mistake.ts';
import { PENDING_HANDSHAKES_MAX, TcpAdmission } from './admission.ts';
import { TcpContext } from './context.ts';
import { TcpInbound } from './inbound.ts';
import type { LinkTarget, TcpLink } from './link.ts';
import { TcpLinks } from './links.ts';
import { listen } from './listen.ts';
import { TcpSelfProbe } from './self-probe.ts';
import type { Certificates } from './tls/tls-options.ts';
import { CertificateWatch } from './tls/tls-watch.ts';

/** A transport over TCP. */
export interface TcpTransport extends Transport {
  /**
   * The `host:port` at which peers reach this endpoint. If port 0 was requested, the real port appears once
   * the endpoint is open.
   */
  readonly address: string;
}

/**
 * Creates a transport that sends messages as checksummed frames over TCP. The sender opens two connections to
 * each peer, one of them for urgent messages such as heartbeats. Each connection starts with a handshake that
 * carries the protocol version, cluster, sender and receiver. To listen beyond the loopback, it
 * needs `secret`, `tls` or `insecure`.
 *
 * @throws TransportFailed if the options are invalid. The message lists every problem.
 */
export function tcpTransport(options: TcpTransportOptions): TcpTransport {
  const settings = tcpSettings(options);
  return registered(new TcpEndpoint(settings), { listen: settings.listen });
}

export class TcpEndpoint implements TcpTransport, NewCallers {
  #settings: TcpSettings;
  readonly #counters = newCounters();
  #state: 'new' | 'opening' | 'open' | 'closed' = 'new';
  #context: TcpContext | null = null;
  #server: Server | null = null;
  #listenPort: number;
  readonly #peers = new PeerTable();
  #links: TcpLinks | null = null;
  #selfProbe: TcpSelfProbe | null = null;
  #admission: TcpAdmission | null = null;
  #certificateWatch: CertificateWatch | null = null;
  /** Accepted connections that have not finished the Kontiki handshake. */
  readonly #handshaking = new Set<TcpInbound>();
  /**
   * The inbound connections from peers, keyed by id, incarnation, boot number and lane (data or urgent). A
   * new connection replaces an older one with the same key. The key is this specific so that a member's
   * connection cannot be replaced by a stray process with the same id, or by a copy of its data directory
   * (same id and incarnation, different boot number).
   */
  readonly #inbound = new Map<string, TcpInbound>();
  #lastCallAt = Number.NEGATIVE_INFINITY;
  #wasCalledByCluster = false;
  readonly #servedGroups = new Map<GroupId, AcceptClient>();
  readonly #clients = new Set<TcpInbound>();

  constructor(settings: TcpSettings) {
    this.#settings = settings;
    this.#listenPort = settings.listen.port;
  }

  get address(): string {
    const { host, port } = this.#settings.advertise ?? this.#settings.listen;
    return formatAddress({ host, port: port === 0 ? this.#listenPort : port });
  }

  get listensEverywhere(): boolean {
    return isWildcard(this.#settings.advertise ?? this.#settings.listen);
  }

  get messageBytesMax(): number {
    return this.#settings.frameBytesMax;
  }

  serveClients(group: GroupId, accept: AcceptClient): void {
    this.#servedGroups.set(group, accept);
  }

  stopServingClients(group: GroupId): void {
    this.#servedGroups.delete(group);
  }

  async open(local: LocalEndpoint): Promise<void> {
    if (this.#state !== 'new') {
      throw new TransportFailed('this transport has already been opened; create a new one for each open', {
        reason: 'already-opened',
      });
    }
    this.#state = 'opening';
    if (this.#settings.derive !== undefined) {
      this.#settings = { ...this.#settings, tls: await this.#settings.derive() };
      // `close` has resolved by now, so a successor may already need the port.
      if (this.#state !== 'opening') throw closedWhileOpening();
    }
    const context = new TcpContext(this.#settings, this.#counters, local, this.#servedGroups);
    this.#context = context;
    const admission = new TcpAdmission(context);
    this.#admission = admission;
    const server = (this.#settings.net?.createServer ?? createServer)(
      { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_AFTER_MS },
      (socket) => admission.admit(socket, (ready, release) => this.#accept(ready, context, release)),
    );
    // Unfinished handshakes have a limit of their own, and must not use up this one.
    server.maxConnections =
      this.#settings.clientConnectionsMax + RESERVED_CONNECTIONS + PENDING_HANDSHAKES_MAX;
    const reportOverloaded = (message: string): void =>
      context.reportRefusal(null, this.address, { reason: 'overloaded', message });
    server.on('drop', () =>
      reportOverloaded(`the limit of ${server.maxConnections} open connections has been reached`),
    );
    this.#server = server;
    await listen(server, this.#settings);
    // Once listening, a server emits errors only when an accept fails (no file descriptors left, for
    // example), and it keeps running.
    server.on('error', (error) => reportOverloaded(`cannot accept a connection: ${messageOf(error)}`));
    if (this.#state !== 'opening') {
      server.close();
      throw closedWhileOpening();
    }
    this.#listenPort = portOf(server);
    this.#state = 'open';
    this.#links = new TcpLinks(context);
    this.#selfProbe = new TcpSelfProbe(context);
    this.#connect(context);
    const { tls } = this.#settings;
    if (tls === null || tls.certificates.areDerived) return;
    tls.knownIds = () => [context.identity, ...this.#peers.peers].map(({ id }) => id);
    this.#certificateWatch = new CertificateWatch(tls, context, this.address);
    this.#certificateWatch.start();
  }

  setIdentity(identity: TransportIdentity): void {
    if (!this.#context) return;
    this.#context.identity = identity;
    // Recompute which peers to dial. The endpoint does not dial itself, and its new identity may change which
    // entries in the peer list refer to it.
    if (this.#state === 'open') this.#connect(this.#context);
  }

  setPeers(peers: readonly Peer[]): void {
    const changed = this.#peers.set(peers);
    if (changed && this.#state === 'open' && this.#context) this.#connect(this.#context);
  }

  send(envelope: Envelope): void {
    const peer = this.#peers.find(envelope.to);
    const link = peer && this.#links?.linkOf(peer);
    const lane = laneOf(envelope.message);
    if (!link) {
      this.#counters.droppedUnknownPeer += 1;
    } else if (!link.ready) {
      this.#counters.droppedDisconnected += 1;
    } else {
      const frame = this.#encode(envelope, link.peer);
      if (frame) this.#enqueue(frame, link, lane);
    }
  }

  get callsAgainWithinMs(): number {
    return this.#settings.reconnectToMs + CONNECT_ALLOWANCE_MS;
  }

  get lastCallMsAgo(): number | undefined {
    return this.#wasCalledByCluster ? undefined : this.#settings.clock.now() - this.#lastCallAt;
  }

  callers(): TransportIdentity[] {
    return [...this.#inbound.values()].flatMap(({ caller }) => caller ?? []);
  }

  addressMistake(address: string, from?: string): string | null {
    return tcpAddressMistake(address, from);
  }

  whyUnreachable(id: string): string | null {
    return this.#links?.whyUnreachable(id) ?? null;
  }

  async foundBy(address: string): Promise<FoundBy> {
    return this.#state === 'open' && this.#selfProbe !== null ? this.#selfProbe.foundBy(address) : 'nobody';
  }

  stats(): TransportStats {
    return {
      ...this.#counters,
      refusals: { ...this.#counters.refusals },
      clients: [...this.#clients].reduce((sum, { client }) => sum + (client?.channels ?? 0), 0),
      clientConnections: this.#clients.size,
      queuedBytes: this.#links?.queuedBytes ?? 0,
      ...(this.#settings.tls && tlsStatsOf(this.#settings.tls.certificates)),
      ...(this.#settings.derive && this.#context && { callers: this.#context.callers.status() }),
    };
  }

  async close(): Promise<void> {
    this.#state = 'closed';
    const server = this.#server;
    const stopped = new Promise<void>((resolve) => {
      if (server?.listening) server.close(() => resolve());
      else resolve();
    });
    this.#links?.close();
    this.#selfProbe?.close();
    this.#certificateWatch?.close();
    this.#admission?.close();
    for (const inbound of [...this.#handshaking, ...this.#inbound.values()])
      inbound.destroy('endpoint closed');
    for (const { client } of [...this.#clients]) client?.close('endpoint closed');
    await stopped;
  }

  #connect(context: TcpContext): void {
    this.#links?.setPeers(this.#peers.peers.filter((peer) => !this.#isSelf(peer, context.identity)));
  }

  /**
   * Whether `peer` is this endpoint. This includes another incarnation listed at the local address, which is
   * this replica before its storage was wiped.
   */
  #isSelf(peer: Peer, self: TransportIdentity): boolean {
    return peer.id === self.id && (peer.incarnation === self.incarnation || peer.address === this.address);
  }

  /**
   * Encodes an envelope as the pieces of one frame. Reports a `bad-frame` event and returns null if it is
   * invalid or too large.
   */
  #encode(envelope: Envelope, peer: LinkTarget): readonly Uint8Array[] | null {
    try {
      const pieces = encodeInPieces(envelope, frameHeadBytes);
      const bodyBytes = lengthOf(pieces) - frameHeadBytes;
      if (bodyBytes > this.#settings.frameBytesMax) {
        throw new MalformedFrame(
          `message of ${bodyBytes} bytes exceeds frameBytesMax (${this.#settings.frameBytesMax})`,
        );
      }
      sealFrame(pieces[0], pieces.slice(1));
      return pieces;
    } catch (error) {
      if (!(error instanceof MalformedFrame)) throw error;
      this.#counters.badFrames += 1;
      const reason = `not sent: ${error.reason}`;
      this.#context?.emit({ kind: 'bad-frame', peer: peer.id, address: peer.address, reason });
      return null;
    }
  }

  #enqueue(frame: readonly Uint8Array[], link: TcpLink, lane: Lane): void {
    const bytes = lengthOf(frame);
    const queued = link.queuedBytesBefore(lane);
    const { queueBytesMax } = this.#settings;
    // A queue that is at most half full accepts any message. Otherwise a steady stream of small messages, such
    // as those of other groups, could keep a large one out for ever. On overflow, drop the newest message,
    // because the peer needs the queued ones first.
    if (queued > queueBytesMax / 2 && queued + bytes > queueBytesMax) {
      this.#counters.droppedQueueFull += 1;
      return;
    }
    this.#counters.messagesSent += 1;
    for (const piece of frame) link.send(piece, lane);
  }

  #accept(socket: Socket, context: TcpContext, releaseSlot: () => void): void {
    const inbound = new TcpInbound(context, socket, {
      onWelcomed: (welcomed) => {
        releaseSlot();
        this.#onWelcomed(welcomed);
      },
      onClosed: (closed) => {
        this.#handshaking.delete(closed);
        this.#clients.delete(closed);
        const key = inboundKey(closed);
        if (key === null || this.#inbound.get(key) !== closed) return;
        this.#inbound.delete(key);
        // A peer that is still connected to this side is running, even if its own address refuses connections, as
        // it does while a proxy in front of it restarts.
        const id = closed.sender?.id ?? '';
        if (!this.callers().some((caller) => caller.id === id)) this.#links?.suspect(id);
      },
    });
    this.#handshaking.add(inbound);
  }

  #onWelcomed(inbound: TcpInbound): void {
    this.#handshaking.delete(inbound);
    if (inbound.client !== null) this.#clients.add(inbound);
    const key = inboundKey(inbound);
    if (inbound.sender === null || key === null) return;
    this.#lastCallAt = this.#settings.clock.now();
    this.#wasCalledByCluster ||= inbound.caller?.clusterId !== null;
    // Close any older connection from the same peer process for the same kind of traffic. A peer reconnects
    // only after abandoning its previous connection, even if this side has not seen that one close.
    const older = this.#inbound.get(key);
    this.#inbound.set(key, inbound);
    older?.destroy('replaced by a newer connection');
    this.#links?.wake(inbound.sender.id);
  }
}

function tlsStatsOf({
  areDerived,
  credentials,
  policy,
}: Certificates): Pick<TransportStats, 'certificates' | 'plain'> {
  const { plain = 'refused' } = policy;
  return { certificates: areDerived ? [] : credentials.statuses, ...(plain !== 'refused' && { plain }) };
}

const closedWhileOpening = (): TransportFailed =>
  new TransportFailed('this transport was closed while it was opening', { reason: 'closed' });

const lengthOf = (pieces: readonly Uint8Array[]): number =>
  pieces.reduce((sum, { length }) => sum + length, 0);

const inboundKey = ({ sender, lane }: TcpInbound): string | null =>
  sender && `${sender.id} ${sender.incarnation} ${sender.boot} ${lane}`;

/**
 * The time that a reconnecting peer is assumed to need for one connection attempt, on top of its backoff. It
 * is enough for two round trips around the world, or for delays on a heavily loaded machine.
 */
const CONNECT_ALLOWANCE_MS = 500;
/**
 * How many inbound connections are allowed beyond `clientConnectionsMax`, so that cluster members can always
 * connect.
 */
const RESERVED_CONNECTIONS = 128;
/**
 * The idle time before TCP keep-alive probes start. The probes clean up the inbound connection of a peer that
 * crashed. Nothing else would close it, because the restarted peer has a new boot number, so its new
 * connection does not replace the old one.
 */
const KEEP_ALIVE_AFTER_MS = 60_000;

function portOf(server: Server): number {
  const bound = server.address();
  return bound !== null && typeof bound === 'object' ? bound.port : 0;
}

import type { Clock } from '../platform/clock.ts';
import { registered } from '../platform/lab-hooks.ts';
import type { GroupId } from '../raft/identity.ts';
import type { Envelope } from '../raft/message.ts';
import { formatValue, unknownOptions } from '../raft/option-validation.ts';
import { type ConnectResult, connectPair } from './channels/channel-pair.ts';
import { ServedClients } from './channels/served-clients.ts';
import type { AcceptClient, Dial } from './client-channel.ts';
import type {
  FoundBy,
  LocalEndpoint,
  Peer,
  Transport,
  TransportIdentity,
  TransportStats,
} from './contract.ts';
import { newCounters } from './counters.ts';
import { MalformedFrame, TransportFailed } from './errors.ts';
import { chooseAddress, PeerTable } from './peer-table.ts';
import { decodeEnvelope, encodeEnvelope } from './wire.ts';

export interface MemoryNetworkOptions {
  /** If set, messages arrive after `latencyMs` on this clock. Otherwise they arrive in a microtask. */
  readonly clock?: Clock | undefined;
  /** The delivery delay in milliseconds. Default 0. */
  readonly latencyMs?: number | undefined;
}

/** A one-way link between two addresses. */
export interface MemoryLink {
  readonly from: string;
  readonly to: string;
}

/** An in-process network whose endpoints reach each other by address. Any string is a valid address. */
export interface MemoryNetwork {
  /** Creates an endpoint. An address can be reused after the endpoint that opened it is closed. */
  transport(address: string): Transport;
  /**
   * Lets a client connect to the endpoints of this in-memory network: `connect({ members, platform: { dial:
   * network.dial } })`. Cutting a link with `cut` does not affect client connections.
   */
  readonly dial: Dial;
  /** Drops all messages sent over this link from now on. Messages already in flight still arrive. */
  cut(link: MemoryLink): void;
  heal(link: MemoryLink): void;
}

/**
 * Creates a network for replicas that run in one process. Every envelope passes through the wire codec, so
 * nothing is shared by reference, and a message that the format forbids fails as it would over a socket.
 *
 * @throws TransportFailed if the options are invalid. The message lists every problem.
 */
export function memoryNetwork(options: MemoryNetworkOptions = {}): MemoryNetwork {
  const endpoints = new Map<string, MemoryTransport>();
  const cuts = new Set<string>();
  const { clock, latencyMs = 0 } = options;
  const problems = unknownOptions(options, ['clock', 'latencyMs']);
  if (!(Number.isFinite(latencyMs) && latencyMs >= 0)) {
    problems.push(`latencyMs: expected milliseconds from 0, got ${formatValue(latencyMs)}`);
  }
  if (problems.length > 0)
    throw new TransportFailed(`invalid options for memoryNetwork: ${problems.join('; ')}`, {
      reason: 'wrong-options',
    });
  const fabric: Fabric = {
    endpoints,
    isCut: (link) => cuts.size > 0 && cuts.has(linkKey(link)),
    later: clock
      ? (deliver) => void clock.setTimer(latencyMs, deliver)
      : (deliver) => queueMicrotask(deliver),
  };
  return {
    transport: (address) => registered(new MemoryTransport(fabric, address), 'memory'),
    dial: ({ address }, { group }, owner) =>
      connectPair(owner, { toReplica: fabric.later, toClient: fabric.later }, () => {
        const endpoint = endpoints.get(address);
        if (endpoint === undefined) return `no endpoint is listening at ${address}`;
        const reached = endpoint.connectClient(group);
        if (typeof reached === 'string' && !endpoint.mayServeLater(group)) owner.refused?.('not-served');
        return reached;
      }),
    cut: (link) => void cuts.add(linkKey(link)),
    heal: (link) => void cuts.delete(linkKey(link)),
  };
}

interface Fabric {
  readonly endpoints: Map<string, MemoryTransport>;
  isCut(link: MemoryLink): boolean;
  later(deliver: () => void): void;
}

const linkKey = (link: MemoryLink): string => JSON.stringify([link.from, link.to]);

class MemoryTransport implements Transport {
  readonly address: string;
  readonly #fabric: Fabric;
  readonly #counters = newCounters();
  readonly #peers = new PeerTable();
  readonly #clients = new ServedClients();
  #queuedBytes = 0;
  #local: LocalEndpoint | null = null;
  #identity: TransportIdentity | null = null;
  #closed = false;

  constructor(fabric: Fabric, address: string) {
    this.#fabric = fabric;
    this.address = address;
  }

  async open(local: LocalEndpoint): Promise<void> {
    if (this.#local || this.#closed) {
      throw new TransportFailed('this transport has already been opened; create a new one for each open', {
        reason: 'already-opened',
      });
    }
    if (this.#fabric.endpoints.has(this.address)) {
      throw new TransportFailed(
        `the address ${JSON.stringify(this.address)} is in use on this memory network: close the endpoint that has it, or choose another`,
        { reason: 'cannot-listen' },
      );
    }
    this.#fabric.endpoints.set(this.address, this);
    this.#local = local;
    this.#identity = local.identity;
    for (const other of this.#fabric.endpoints.values()) this.#reportConnectionTo(other);
  }

  serveClients(group: GroupId, accept: AcceptClient): void {
    this.#clients.serve(group, accept);
  }

  stopServingClients(group: GroupId): void {
    this.#clients.stopServing(group);
  }

  /** Handles a connection attempt by a client of `group`. */
  connectClient(group: GroupId): ConnectResult {
    return this.#clients.connect(group, { address: this.address, identity: this.#identity });
  }

  mayServeLater(group: GroupId): boolean {
    return this.#local?.mayServeLater?.(group) ?? true;
  }

  setIdentity(identity: TransportIdentity): void {
    this.#identity = identity;
  }

  setPeers(peers: readonly Peer[]): void {
    this.#peers.set(peers);
  }

  send(envelope: Envelope): void {
    const peer = this.#peers.find(envelope.to);
    if (peer === undefined) {
      this.#counters.droppedUnknownPeer += 1;
      return;
    }
    const address = chooseAddress(peer, (at) => this.#identityAt(at));
    const receiver = this.#fabric.endpoints.get(address);
    const open = this.#local !== null && !this.#closed;
    if (!open || !receiver || this.#fabric.isCut({ from: this.address, to: address })) {
      this.#counters.droppedDisconnected += 1;
      return;
    }
    const bytes = this.#encode(envelope);
    if (bytes) this.#deliver(receiver, bytes);
  }

  /**
   * Returns the peers that count as connected to this endpoint. The memory network has no connections, so
   * this is every open endpoint that lists this one as a peer and can reach it.
   */
  callers(): TransportIdentity[] {
    const id = this.#identity?.id ?? '';
    return [...this.#fabric.endpoints.values()].flatMap((one) => {
      const isCaller =
        one !== this && one.#peers.listsAddress(id, this.address) && one.#identityAt(this.address) !== null;
      return isCaller && one.#identity !== null ? [one.#identity] : [];
    });
  }

  async foundBy(address: string): Promise<FoundBy> {
    return this.#fabric.endpoints.get(address) === this ? 'others' : 'nobody';
  }

  stats(): TransportStats {
    return { ...this.#counters, queuedBytes: this.#queuedBytes };
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#clients.close();
    if (this.#fabric.endpoints.get(this.address) !== this) return;
    this.#fabric.endpoints.delete(this.address);
    for (const other of this.#fabric.endpoints.values()) this.#reportLossTo(other);
  }

  /** Tells an endpoint that lists this one, and can reach it, that it has opened, as a successful redial would. */
  #reportConnectionTo(other: MemoryTransport): void {
    const peer = other.#identityAt(this.address)?.id;
    if (other === this || peer === undefined || !other.#peers.listsAddress(peer, this.address)) return;
    this.#fabric.later(() => {
      if (!other.#closed && !this.#closed) other.#local?.observe({ kind: 'connected', peer });
    });
  }

  /** Tells a peer that this endpoint has closed, as a closed socket would. The report follows the messages in flight. */
  #reportLossTo(other: MemoryTransport): void {
    const { address } = this;
    const id = this.#identity?.id ?? '';
    if (!other.#peers.listsAddress(id, address) || this.#fabric.isCut({ from: address, to: other.address }))
      return;
    this.#fabric.later(() => {
      if (!other.#closed && !this.#fabric.endpoints.has(address)) other.#local?.peerLost?.(id);
    });
  }

  #identityAt(address: string): TransportIdentity | null {
    if (this.#fabric.isCut({ from: this.address, to: address })) return null;
    const endpoint = this.#fabric.endpoints.get(address);
    return endpoint === undefined ? null : endpoint.#identity;
  }

  #encode(envelope: Envelope): Uint8Array | null {
    try {
      return encodeEnvelope(envelope);
    } catch (error) {
      if (!(error instanceof MalformedFrame)) throw error;
      this.#counters.badFrames += 1;
      this.#local?.observe({
        kind: 'bad-frame',
        peer: envelope.to.id,
        address: this.address,
        reason: `not sent: ${error.reason}`,
      });
      return null;
    }
  }

  #deliver(receiver: MemoryTransport, bytes: Uint8Array): void {
    this.#counters.messagesSent += 1;
    this.#counters.bytesSent += bytes.length;
    this.#queuedBytes += bytes.length;
    this.#fabric.later(() => {
      this.#queuedBytes -= bytes.length;
      receiver.#arrive(bytes);
    });
  }

  #arrive(bytes: Uint8Array): void {
    if (this.#closed || !this.#local) return;
    const envelope = decodeEnvelope(bytes);
    // Drop a message that is addressed to another replica. The sender may have a wrong or outdated address
    // for it.
    if (envelope.to.id !== this.#identity?.id) return;
    this.#counters.messagesReceived += 1;
    this.#counters.bytesReceived += bytes.length;
    this.#local.receive(envelope);
  }
}

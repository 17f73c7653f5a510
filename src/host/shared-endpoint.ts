import type { Clock } from '../platform/clock.ts';
import type { GroupId, NodeId } from '../raft/identity.ts';
import type { Envelope, HostWord } from '../raft/message.ts';
import { REGISTRY } from '../storage/log-records.ts';
import type { AcceptClient, ClientChannel } from '../transport/client-channel.ts';
import type {
  LocalEndpoint,
  RestingReplica,
  Transport,
  TransportEvent,
  TransportIdentity,
} from '../transport/contract.ts';
import { TransportFailed } from '../transport/errors.ts';
import { QuiescenceCoordinator } from './quiescence-coordinator.ts';
import { SharedPeers } from './shared-peers.ts';

/**
 * One network endpoint for the replicas of several groups. Each incoming message is routed to the group that
 * it names. A peer is connected only once, however many groups it shares with this process, and handshakes
 * use the storage's identity.
 */
export class SharedEndpoint {
  readonly #transport: Transport;
  readonly #clock: Clock;
  readonly #groups = new Map<GroupId, LocalEndpoint>();
  readonly #quiescibleReplicas = new Map<GroupId, RestingReplica>();
  readonly #peers = new SharedPeers();
  readonly #quiescence: QuiescenceCoordinator;
  #identity: TransportIdentity | null = null;
  #openedAt = 0;

  constructor(transport: Transport, clock: Clock) {
    this.#transport = transport;
    this.#clock = clock;
    this.#quiescence = new QuiescenceCoordinator(clock, {
      replicas: () => this.#quiescibleReplicas,
      send: (to, heartbeat) => this.#sendHeartbeat(to, heartbeat),
    });
  }

  /** @throws TransportFailed */
  async open(identity: TransportIdentity, observe: (event: TransportEvent) => void): Promise<void> {
    this.#identity = identity;
    await this.#transport.open({ identity, observe, receive: (envelope) => this.#receive(envelope) });
    this.#openedAt = this.#clock.now();
  }

  setIdentity(identity: TransportIdentity): void {
    this.#identity = identity;
    this.#transport.setIdentity(identity);
  }

  close(): Promise<void> {
    this.#quiescence.stop();
    return this.#transport.close();
  }

  /**
   * Returns the transport for one group's replica, as a view of the shared endpoint. Like any transport, it
   * can be opened only once.
   */
  forGroup(group: GroupId): Transport {
    const shared = this.#transport;
    const clients = new GroupClients();
    let isUsed = false;
    const waitMs = (): number => {
      const { callsAgainWithinMs = 0 } = shared;
      return Math.max(0, this.#openedAt + callsAgainWithinMs - this.#clock.now());
    };
    return {
      get address() {
        return shared.address;
      },
      get listensEverywhere() {
        return shared.listensEverywhere;
      },
      get messageBytesMax() {
        return shared.messageBytesMax;
      },
      // The optional `callers` method, which lists connected peers, is omitted on purpose. Connections are
      // shared by all groups, so a connection does not show that the peer knows this group; only a message
      // does.
      get callsAgainWithinMs() {
        return waitMs();
      },
      ...(shared.addressMistake === undefined ? {} : { addressMistake: shared.addressMistake.bind(shared) }),
      ...(shared.foundBy === undefined ? {} : { foundBy: shared.foundBy.bind(shared) }),
      ...(shared.serveClients === undefined
        ? {}
        : { serveClients: (of, accept) => shared.serveClients?.(of, clients.guard(accept)) }),
      open: async (local) => {
        if (isUsed)
          throw new TransportFailed('this transport was already opened; create a new one for every open');
        isUsed = true;
        this.#groups.set(group, local);
        if (local.resting !== undefined) this.#quiescibleReplicas.set(group, local.resting);
        this.#quiescence.watch(group);
      },
      // Ignore a group's identity changes. The endpoint is shared by all groups, so its handshakes use the
      // identity of the host's storage.
      setIdentity: () => {},
      setPeers: (peers) => {
        if (this.#groups.has(group) && this.#peers.set(group, peers)) this.#updatePeers();
      },
      send: (envelope) => shared.send(envelope),
      stats: () => shared.stats(),
      close: async () => {
        clients.close();
        if (!this.#groups.delete(group)) return;
        this.#quiescibleReplicas.delete(group);
        this.#quiescence.watch(group);
        if (this.#peers.set(group, [])) this.#updatePeers();
      },
    };
  }

  /**
   * Sends a host-to-host heartbeat, which replaces the heartbeats of idle groups. It is addressed to a
   * reserved group name that no replica can have, so an earlier release without host heartbeats ignores it.
   */
  #sendHeartbeat(to: NodeId, message: HostWord): void {
    if (this.#identity === null) return;
    const { clusterId, id, incarnation, boot } = this.#identity;
    const from = { id, incarnation, boot };
    this.#transport.send({ clusterId, group: REGISTRY, from, to: { id: to, incarnation: null }, message });
  }

  #receive(envelope: Envelope): void {
    const { from, message } = envelope;
    if (message.kind === 'HostWord') this.#quiescence.onHeartbeat(from, message);
    this.#groups.get(envelope.group)?.receive(envelope);
  }

  #updatePeers(): void {
    this.#transport.setPeers(this.#peers.all());
  }
}

const CLOSE_REASON = 'this replica of the group is closed';

/**
 * Tracks one group's client connections, so that they can be closed with the group while the shared endpoint
 * stays open.
 */
class GroupClients {
  readonly #channels = new Set<ClientChannel>();
  #isClosed = false;

  guard(accept: AcceptClient): AcceptClient {
    return (channel) => {
      if (this.#isClosed) {
        channel.close(CLOSE_REASON);
        return { receive: () => {}, closed: () => {} };
      }
      this.#channels.add(channel);
      const owner = accept(channel);
      return {
        receive: (message) => owner.receive(message),
        closed: (reason) => {
          this.#channels.delete(channel);
          owner.closed(reason);
        },
      };
    };
  }

  close(): void {
    this.#isClosed = true;
    for (const channel of [...this.#channels]) channel.close(CLOSE_REASON);
  }
}

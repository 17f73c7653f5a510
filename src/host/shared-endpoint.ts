import type { Clock } from '../doors/clock.ts';
import type { GroupId, NodeId } from '../raft/identity.ts';
import type { Envelope, HostWord } from '../raft/message.ts';
import { REGISTRY } from '../storage/log-records.ts';
import type {
  LocalEndpoint,
  RestingReplica,
  Transport,
  TransportEvent,
  TransportIdentity,
} from '../transport/contract.ts';
import { TransportFailed } from '../transport/errors.ts';
import { GroupClients } from './group-clients.ts';
import { SharedPeers } from './shared-peers.ts';
import { Silence } from './silence.ts';

/**
 * One endpoint for the replicas of several groups. What arrives goes to the group that it names. Peers are connected once, however many
 * groups they share with this process, and handshakes tell who the storage is.
 */
export class SharedEndpoint {
  readonly #transport: Transport;
  readonly #clock: Clock;
  readonly #groups = new Map<GroupId, LocalEndpoint>();
  readonly #resting = new Map<GroupId, RestingReplica>();
  readonly #peers = new SharedPeers();
  readonly #silence: Silence;
  #identity: TransportIdentity | null = null;
  #openedAt = 0;

  constructor(transport: Transport, clock: Clock) {
    this.#transport = transport;
    this.#clock = clock;
    this.#silence = new Silence(clock, {
      replicas: () => this.#resting,
      send: (to, word) => this.#speak(to, word),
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
    this.#silence.stop();
    return this.#transport.close();
  }

  /** What a replica of that group takes for a transport of its own. It is opened once, as any other. */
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
      // Who is connected is so for any group, and says nothing about this one: its messages do.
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
          throw new TransportFailed('this transport was opened before; make a new one for every open');
        isUsed = true;
        this.#groups.set(group, local);
        if (local.resting !== undefined) this.#resting.set(group, local.resting);
        this.#silence.watch(group);
      },
      // That of the endpoint is the storage's.
      setIdentity: () => {},
      setPeers: (peers) => {
        if (this.#groups.has(group) && this.#peers.set(group, peers)) this.#tellPeers();
      },
      send: (envelope) => shared.send(envelope),
      stats: () => shared.stats(),
      close: async () => {
        clients.close();
        if (!this.#groups.delete(group)) return;
        this.#resting.delete(group);
        this.#silence.watch(group);
        if (this.#peers.set(group, [])) this.#tellPeers();
      },
    };
  }

  /** In the name of a group that nobody can have: a host of an earlier release does not listen to it. */
  #speak(to: NodeId, message: HostWord): void {
    if (this.#identity === null) return;
    const { clusterId, id, incarnation, boot } = this.#identity;
    const from = { id, incarnation, boot };
    this.#transport.send({ clusterId, group: REGISTRY, from, to: { id: to, incarnation: null }, message });
  }

  #receive(envelope: Envelope): void {
    const { from, message } = envelope;
    if (message.kind === 'HostWord') this.#silence.hear(from, message);
    this.#groups.get(envelope.group)?.receive(envelope);
  }

  #tellPeers(): void {
    this.#transport.setPeers(this.#peers.all());
  }
}

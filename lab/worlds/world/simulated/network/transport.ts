import { TOPIC } from '../../../../../src/node/consistency/messages.ts';
import { extensionIn } from '../../../../../src/node/negotiation/extension-message.ts';
import type { GroupId, NodeId } from '../../../../../src/raft/identity.ts';
import type { Envelope } from '../../../../../src/raft/message.ts';
import { ServedClients } from '../../../../../src/transport/channels/served-clients.ts';
import type { AcceptClient } from '../../../../../src/transport/client-channel.ts';
import type {
  LocalEndpoint,
  Peer,
  Transport,
  TransportIdentity,
  TransportStats,
} from '../../../../../src/transport/contract.ts';
import { TransportFailed } from '../../../../../src/transport/errors.ts';
import { laneOf } from '../../../../../src/transport/lane.ts';
import { chooseAddress, PeerTable } from '../../../../../src/transport/peer-table.ts';
import type { SimulatedProcess } from '../engine/process.ts';
import type { SimulatedNetwork } from './network.ts';

/**
 * Creates the transport of one process on a simulated network. `machine` is the name by which faults refer to
 * the process's machine: the replica's id, or another name if two processes run with the same id. It is also
 * the default address.
 */
export function simulatedTransport(
  network: SimulatedNetwork,
  process: SimulatedProcess,
  machine: NodeId,
  address: string = machine,
): Transport {
  return new SimulatedTransport(network, process, machine, address);
}

class SimulatedTransport implements Transport {
  readonly address: string;
  readonly #network: SimulatedNetwork;
  readonly #process: SimulatedProcess;
  readonly #machine: NodeId;
  readonly #peers = new PeerTable();
  readonly #clients = new ServedClients();
  #local: LocalEndpoint | null = null;
  #identity: TransportIdentity | null = null;
  #closed = false;
  readonly #counters = {
    messagesSent: 0,
    messagesReceived: 0,
    droppedUnknownPeer: 0,
    bytesSent: 0,
    bytesReceived: 0,
    // These stay 0. Adding them to a copy in `stats` would give each copy its own hidden class in V8.
    droppedQueueFull: 0,
    droppedDisconnected: 0,
    badFrames: 0,
    refusedHandshakes: 0,
    queuedBytes: 0,
  };

  constructor(network: SimulatedNetwork, process: SimulatedProcess, machine: NodeId, address: string) {
    this.#network = network;
    this.#process = process;
    this.#machine = machine;
    this.address = address;
  }

  /** Starts listening immediately, without taking virtual time. */
  async open(local: LocalEndpoint): Promise<void> {
    if (this.#local !== null || this.#closed)
      throw new TransportFailed('a transport can be opened only once');
    if (this.#network.endpoint(this.address)?.listening === true) {
      throw new TransportFailed(`address ${this.address} is in use: another live process listens there`);
    }
    this.#local = local;
    this.#identity = local.identity;
    const transport = this;
    const label = `${this.#process.name} receive`;
    this.#network.listen(this.address, {
      machine: this.#machine,
      get identity() {
        return transport.#identity;
      },
      get listening() {
        return !transport.#closed && transport.#process.alive;
      },
      isDialing: (id, address) => this.#process.state === 'running' && this.#peers.listsAddress(id, address),
      arrive: (frame) => this.#process.deliver(label, 'input', () => this.#receive(frame)),
      server: {
        process: this.#process,
        reachedBy: (group) =>
          this.#clients.connect(group, { address: this.address, identity: this.#identity }),
      },
    });
  }

  serveClients(group: GroupId, accept: AcceptClient): void {
    this.#clients.serve(group, accept);
  }

  stopServingClients(group: GroupId): void {
    this.#clients.stopServing(group);
  }

  /**
   * Sets the replica identity that peers see when they connect to this endpoint. It is not added to outgoing
   * messages, which already contain their sender's identity.
   */
  setIdentity(identity: TransportIdentity): void {
    this.#identity = identity;
  }

  setPeers(peers: readonly Peer[]): void {
    this.#peers.set(peers);
  }

  send(envelope: Envelope): void {
    if (this.#local === null || this.#closed || !this.#process.alive) return;
    const peer = this.#peers.find(envelope.to);
    if (peer === undefined) {
      this.#counters.droppedUnknownPeer += 1;
      return;
    }
    const from = this.#machine;
    const address = chooseAddress(peer, (at) => this.#network.identityAt({ from, address: at }));
    const frame = this.#network.codec.encode(envelope);
    this.#counters.messagesSent += 1;
    this.#counters.bytesSent += frame.length;
    const isBackground = extensionIn(envelope.message)?.topic === TOPIC;
    this.#network.transmit({ from, address }, frame, laneOf(envelope.message), isBackground);
  }

  callers(): TransportIdentity[] {
    const id = this.#identity?.id ?? '';
    return this.#network.callersOf(id, { from: this.#machine, address: this.address });
  }

  stats(): TransportStats {
    return { ...this.#counters };
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#clients.close();
  }

  #receive(frame: Uint8Array): void {
    if (this.#closed || this.#local === null) return;
    const envelope = this.#network.codec.decode(frame);
    // Drop a message that is addressed to another id: the process listening at an address may not be the
    // recipient that the sender intended.
    if (envelope.to.id !== this.#local.identity.id) return;
    this.#counters.messagesReceived += 1;
    this.#counters.bytesReceived += frame.length;
    this.#local.receive(envelope);
  }
}

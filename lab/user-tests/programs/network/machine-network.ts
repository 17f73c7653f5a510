import type { NodeId } from '../../../../src/raft/identity.ts';
import { type SimulatedNet, TcpStacks } from '../../../scenarios/features/tcp/net.ts';
import type { SimulatedSocket } from '../../../scenarios/features/tcp/socket.ts';
import type { SimulatedNetwork } from '../../../worlds/world/simulated/network/network.ts';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import {
  type Address,
  type Connection,
  machineNamed,
  type SocketRoute,
  type Wire,
} from '../../sandbox/sockets/route.ts';
import { type Fetch, gatewayTo } from './gateway.ts';
import { Conversation, type Message } from './messages.ts';

const BUFFER_BYTES = 256 * 1024;
const LOOPBACK = /^(localhost|127\.0\.0\.1|0\.0\.0\.0|\[?::1?\]?)$/;

/** One process of a user's program. */
export interface Endpoint {
  readonly id: NodeId;
  readonly thread: SimulatedThread;
  readonly hostname: string | undefined;
  /** Takes the HTTP requests to the hosts that are no machines. */
  readonly fetch: Fetch;
}

/** The TCP connections between the user's programs in one run. The machine `w1` has the names `w1` and `w1.test`. */
export class MachineNetwork {
  /** Every write to a connection between the machines, in their order. */
  readonly messages: Message[] = [];
  /** The ports at which each machine has ever listened. */
  readonly #ports = new Map<NodeId, Set<number>>();
  readonly #tcp: TcpStacks;
  readonly #onSent: (message: Message) => void;
  /** The stack of each machine's latest process that has used a socket. */
  readonly #stacks = new Map<NodeId, SimulatedNet>();
  /** Each conversation, by the socket that has dialled. */
  readonly #conversations = new WeakMap<SimulatedSocket, Conversation>();
  /** The names that have got an address. The addresses are of the range that RFC 2544 reserves for tests. */
  readonly #names: string[] = [];
  #lastPort = 49_151;

  constructor(network: SimulatedNetwork, onSent: (message: Message) => void) {
    this.#tcp = new TcpStacks(network);
    this.#onSent = onSent;
  }

  /** The machines on which a server has listened. */
  get serverIds(): NodeId[] {
    return [...this.#ports.keys()];
  }

  /** Breaks all connections of a machine. Returns false if it has none. */
  resetConnections(id: NodeId): boolean {
    const sockets = [...(this.#stacks.get(id)?.sockets ?? [])];
    for (const socket of sockets) socket.reset();
    return sockets.length > 0;
  }

  routeFor({ id, thread, hostname, fetch }: Endpoint): SocketRoute {
    this.#tcp.powerOn(id);
    const addressOf = (host: string): string => this.#addressOf(host);
    const connectionOf = (socket: SimulatedSocket, isDialled: boolean, peer: NodeId): Connection => ({
      wire: this.#wireOf(socket, isDialled, id, peer),
      local: { host: addressOf(id), port: socket.peer.remotePort },
      remote: { host: addressOf(peer), port: socket.remotePort },
    });
    return {
      hostname,
      addressOf,
      reaches: (to) => this.#machineAt(to, id) !== null,
      connect: (to, http) => {
        const peer = this.#machineAt(to, id);
        if (peer !== null) {
          const socket: object = this.#stackOf(id, thread).connect({ host: peer, port: to.port });
          return connectionOf(socket as SimulatedSocket, true, peer);
        }
        if (http === null) return null;
        return {
          wire: gatewayTo({ host: this.#nameOf(to.host), port: to.port }, http, thread, fetch),
          local: { host: addressOf(id), port: ++this.#lastPort },
          remote: { host: addressOf(to.host), port: to.port },
        };
      },
      listen: (wanted, accept) => {
        const port = wanted || ++this.#lastPort;
        if (this.#tcp.isListening(`${id}:${port}`)) return null;
        const server = this.#stackOf(id, thread).createServer({}, (accepted: object) => {
          const socket = accepted as SimulatedSocket;
          accept(connectionOf(socket, false, socket.remoteAddress));
        });
        server.listen({ host: id, port }, () => {});
        this.#ports.getOrInsertComputed(id, () => new Set()).add(port);
        return { port, close: () => void server.close() };
      },
    };
  }

  /** The machine need not have started yet. A port of `localhost` at which nothing has listened is a provider's, or a database's. */
  #machineAt({ host, port }: Address, self: NodeId): NodeId | null {
    if (LOOPBACK.test(host)) return this.#ports.get(self)?.has(port) ? self : null;
    return machineNamed(this.#nameOf(host));
  }

  #stackOf(id: NodeId, thread: SimulatedThread): SimulatedNet {
    const known = this.#stacks.get(id);
    if (known?.process === thread) return known;
    // A process that dies with unread input resets the connection, and its last writes are lost with that.
    const random = thread.random.stream('sockets');
    thread.onKill((power) => {
      if (!power) for (const socket of stack.sockets) if (random.chance(500)) socket.reset();
    });
    const stack = this.#tcp.forProcess({
      process: thread,
      machine: id,
      bufferBytes: BUFFER_BYTES,
      resetsPerMille: 0,
    });
    this.#stacks.set(id, stack);
    return stack;
  }

  #wireOf(socket: SimulatedSocket, isDialled: boolean, from: NodeId, to: NodeId): Wire {
    const simulation = socket.owner?.process.simulation as SimulatedThread['simulation'];
    const conversation = this.#conversations.getOrInsertComputed(
      isDialled ? socket : socket.peer,
      () => new Conversation(),
    );
    socket.allowsHalfOpen = true;
    socket.on('data', (chunk) => conversation.onRead(!isDialled, chunk.length, simulation.nowUs / 1000));
    return {
      on: (event, listener) => socket.on(event, listener as () => void),
      write: (bytes, onSent) => {
        const message = conversation.onWritten(isDialled, bytes, { from, to, atMs: simulation.nowUs / 1000 });
        this.messages.push(message);
        this.#onSent(message);
        socket.write(bytes, onSent);
      },
      end: () => socket.end(),
      pause: () => socket.pause(),
      resume: () => socket.resume(),
      destroy: () => socket.destroy(),
      reset: () => socket.reset(),
    };
  }

  #addressOf(host: string): string {
    if (LOOPBACK.test(host)) return host === '0.0.0.0' ? host : '127.0.0.1';
    const name = machineNamed(host) ?? this.#nameOf(host);
    const number = this.#names.indexOf(name) + 1 || this.#names.push(name);
    return `198.18.${number >> 8}.${number & 255}`;
  }

  #nameOf(host: string): string {
    const [, high, low] = /^198\.18\.(\d+)\.(\d+)$/.exec(host) ?? [];
    return this.#names[Number(high) * 256 + Number(low) - 1] ?? host;
  }
}

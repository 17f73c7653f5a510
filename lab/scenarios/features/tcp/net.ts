import { EventEmitter } from 'node:events';
import type { Server, ServerOpts, Socket, TcpNetConnectOpts } from 'node:net';
import type { Resolver } from '../../../../src/platform/system/node-resolver.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Net } from '../../../../src/transport/tcp/open-socket.ts';
import type { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedNetwork } from '../../../worlds/world/simulated/network/network.ts';
import type { Firewall } from './firewall.ts';
import { Pipe, type PipeReceiver } from './pipe.ts';
import { type Listener, SimulatedSocket, type SocketOwner } from './socket.ts';

export interface NetOptions {
  readonly process: SimulatedProcess;
  /** The machine whose network links the process uses. */
  readonly machine: NodeId;
  readonly bufferBytes: number;
  readonly resetsPerMille: number;
  /** If set, a connection waits for this resolver to look up its host. */
  readonly resolver?: Resolver | undefined;
}

/** The simulated `node:net` of one process. */
export interface SimulatedNet extends Net, SocketOwner {
  isReading: boolean;
}

/**
 * The TCP stacks of all machines on a simulated network. A host name that has never had a listener is treated
 * as a machine of that name.
 */
export class TcpStacks {
  readonly #network: SimulatedNetwork;
  readonly #firewall: Firewall | undefined;
  readonly #random: SimulatedRandom;
  /** The latest listener at each `host:port`. */
  readonly #servers = new Map<string, { readonly server: SimulatedServer; readonly machine: NodeId }>();
  /** The machines that have lost power and have not started a process since. */
  readonly #off = new Set<NodeId>();
  #lastPort = 32_767;

  constructor(network: SimulatedNetwork, firewall?: Firewall) {
    this.#firewall = firewall;
    this.#network = network;
    this.#random = network.simulation.random.stream('tcp');
  }

  /** Notes that a machine runs again, so that its kernel resets the connections from before a power loss. */
  powerOn(machine: NodeId): void {
    this.#off.delete(machine);
  }

  /** Whether a process listens at this `host:port`. */
  isListening(address: string): boolean {
    return this.#servers.get(address)?.server.listening === true;
  }

  forProcess({ process, machine, bufferBytes, resetsPerMille, resolver }: NetOptions): SimulatedNet {
    const net: SimulatedNet = {
      process,
      resolver,
      bufferBytes,
      resetsPerMille,
      random: this.#random,
      sockets: new Set(),
      isReading: true,
      // The simulated objects implement only the members that the transport uses without TLS.
      connect: (options) => this.#connect(net, machine, options) as unknown as Socket,
      createServer: (options, onConnection) => {
        const server: SimulatedServer = new SimulatedServer(net, options, (address) => {
          if (this.isListening(address)) return false;
          this.#servers.set(address, { server, machine });
          return true;
        });
        return server.on('connection', onConnection) as unknown as Server;
      },
    };
    process.onKill((power) => {
      if (power) this.#off.add(machine);
      for (const socket of net.sockets) socket.release({ power });
    });
    return net;
  }

  #connect(owner: SimulatedNet, from: NodeId, options: TcpNetConnectOpts): SimulatedSocket {
    const { host = '', port, keepAlive = false, lookup } = options;
    const address = `${host}:${port}`;
    const to = this.#servers.get(address)?.machine ?? host;
    this.#lastPort += 1;
    const filter = this.#firewall?.filterFor({
      link: { from, to },
      name: `the connection from ${owner.process.name} to ${address}`,
      isOpen: () => owner.sockets.has(dialled),
      couldBeReplaced: () => owner.isReading && this.isListening(address),
    });
    const receiverAt = (socket: () => SimulatedSocket, isOff: () => boolean): PipeReceiver => ({
      isOff,
      admits: (segment) => filter?.passes(segment, socket() === accepted) ?? true,
      receive: (segments) => {
        filter?.noteArrival();
        socket().receive(segments);
      },
    });
    const accepted: SimulatedSocket = new SimulatedSocket({
      opener: () => {
        const server = this.#servers.get(address)?.server;
        return server?.listening === true ? server : null;
      },
      out: new Pipe(
        this.#network,
        { from: to, to: from },
        // A client outlives the machine whose links it uses.
        receiverAt(
          () => dialled,
          () => !owner.process.alive && this.#off.has(from),
        ),
      ),
      peer: () => dialled,
      remoteAddress: from,
      remotePort: this.#lastPort,
    });
    const dialled: SimulatedSocket = new SimulatedSocket({
      opener: owner,
      out: new Pipe(
        this.#network,
        { from, to },
        receiverAt(
          () => accepted,
          () => this.#off.has(to),
        ),
      ),
      peer: () => accepted,
      remoteAddress: host,
      remotePort: port,
    });
    if (owner.resolver === undefined) dialled.dial();
    else {
      // A lookup can outlast the fault that made it slow, and the link is of no use until it ends.
      const endStall = this.#network.noteStall({ from, to });
      dialled.once('close', endStall);
      owner.process.onKill(endStall);
      lookup?.(host, {}, (error) => {
        endStall();
        if (error === null) dialled.dial();
        else dialled.destroy(error);
      });
    }
    return dialled.setKeepAlive(keepAlive);
  }
}

/** The part of `net.Server` that the transport uses. */
class SimulatedServer extends EventEmitter implements Listener {
  readonly owner: SocketOwner;
  maxConnections = Number.POSITIVE_INFINITY;
  readonly #options: ServerOpts;
  readonly #bind: (address: string) => boolean;
  #port: number | null = null;
  #connections = 0;
  #onClosed: (() => void) | null = null;

  /** @param bind - Claims an address, and returns false if it is in use. */
  constructor(owner: SocketOwner, options: ServerOpts, bind: (address: string) => boolean) {
    super();
    this.owner = owner;
    this.#options = options;
    this.#bind = bind;
  }

  get listening(): boolean {
    return this.#port !== null && this.owner.process.alive;
  }

  address(): { readonly port: number } | null {
    return this.#port === null ? null : { port: this.#port };
  }

  listen({ host, port }: { readonly host: string; readonly port: number }, onListening: () => void): void {
    if (this.#bind(`${host}:${port}`)) {
      this.#port = port;
      process.nextTick(onListening);
    } else {
      const error = Object.assign(new Error('address already in use'), { code: 'EADDRINUSE' });
      process.nextTick(() => this.emit('error', error));
    }
  }

  /** Stops listening, and calls `onClosed` once every accepted connection has closed. */
  close(onClosed: () => void = () => {}): void {
    this.#port = null;
    if (this.#connections === 0) process.nextTick(onClosed);
    else this.#onClosed = onClosed;
  }

  accept(socket: SimulatedSocket): void {
    if (!this.listening || this.#connections >= this.maxConnections) {
      socket.destroy();
      if (this.listening) this.emit('drop');
      return;
    }
    this.#connections += 1;
    socket.setKeepAlive(this.#options.keepAlive === true).once('close', () => {
      this.#connections -= 1;
      if (this.#connections === 0) this.#onClosed?.();
    });
    this.emit('connection', socket);
  }
}

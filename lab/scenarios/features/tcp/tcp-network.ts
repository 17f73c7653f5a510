import { dialTiming } from '../../../../src/client/options.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { NamedCaller } from '../../../../src/platform/grants.ts';
import type { Resolver } from '../../../../src/platform/system/node-resolver.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { AcceptClient, Dial } from '../../../../src/transport/client-channel.ts';
import type { Transport } from '../../../../src/transport/contract.ts';
import { tcpDial } from '../../../../src/transport/tcp/dial.ts';
import { TcpEndpoint } from '../../../../src/transport/tcp/transport.ts';
import { tcpSettings } from '../../../../src/transport/tcp-settings.ts';
import type { TcpSpec } from '../../../model/scenario/feature-specs.ts';
import { SimulatedClock } from '../../../worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import type { SimulatedNetwork } from '../../../worlds/world/simulated/network/network.ts';
import { serviceAddress } from '../../../worlds/world/simulated/service/service-process.ts';
import type { ClientPlacement, ClientPlatform, Wiring } from '../../../worlds/world/simulated/wiring.ts';
import type { Firewall } from './firewall.ts';
import { FrameCount } from './frame-count.ts';
import { KeptConnections } from './kept-connections.ts';
import { simulatedResolver } from './name-service.ts';
import { type NetOptions, type SimulatedNet, TcpStacks } from './net.ts';
import type { SimulatedSocket, SocketOwner } from './socket.ts';

export const connectionsBounded = 'connections-bounded';
export const connectionsKept = 'connections-kept';
export const connectionsReplaced = 'connections-replaced';
export const framesIntact = 'frames-intact';
export const namesIsolated = 'names-isolated';

/** The process of a replica, or of a host with several replicas. */
export interface ServingProcess {
  readonly net: SimulatedNet;
  readonly transport: Transport;
}

/** A process with external clients. */
export interface ClientProcess {
  readonly net: SimulatedNet;
  readonly clock: Clock;
  readonly dial: Dial;
  /** Whether the process is meant to hang instead of closing its clients. */
  readonly stalls: boolean;
}

interface ClientOptions extends Partial<Pick<NetOptions, 'bufferBytes' | 'resetsPerMille'>> {
  readonly machine: NodeId;
  readonly stalls?: boolean;
}

/** Returns the address at which the replica on this host listens, if the cluster uses TCP. */
export const tcpAddress = (host: string): string => `${host}:7001`;

/** Runs the production TCP transport, and the production dial of clients, on a simulated network. */
export class TcpNetwork implements Wiring {
  /** A replica dials two connections to each peer. Each has a timer for its keep-alive, and one for silence. */
  readonly timersPerPeer = 4;
  readonly addressOf = tcpAddress;
  readonly spec: TcpSpec;
  /** The properties that have had something to judge. */
  readonly examined = new Set<string>();
  /** How long a replica must wait for a silent connection before it dials another. */
  patienceMs = 0;
  readonly #network: SimulatedNetwork;
  readonly #stacks: TcpStacks;
  readonly #servers: ServingProcess[] = [];
  readonly #clients = new Map<string, ClientProcess>();
  /** The placement of the first client with each number. Each group numbers its temporary clients by itself. */
  readonly #placements = new Map<number, string>();
  /** The named callers, by the machine that each has for itself. The simulated connections have no certificates. */
  readonly #callers = new Map<NodeId, NamedCaller>();
  readonly #report: SimulatedRun['report'];

  constructor(network: SimulatedNetwork, spec: TcpSpec, report: SimulatedRun['report'], firewall?: Firewall) {
    this.#report = report;
    this.spec = spec;
    this.#network = network;
    this.#stacks = new TcpStacks(network, firewall);
  }

  get servers(): ServingProcess[] {
    return this.#servers.filter(({ net }) => net.process.alive);
  }

  get clients(): ClientProcess[] {
    return [...this.#clients.values()].filter(({ net }) => net.process.alive);
  }

  /**
   * Describes a process, live or dead, that has met an invalid frame, or returns null. The network corrupts
   * nothing, so that is a bug, although the transport hides it by reconnecting.
   */
  findBadFrames(): string | null {
    for (const { net, transport } of this.#servers) {
      const { badFrames, refusals } = transport.stats();
      const count = badFrames + (refusals?.['not-kontiki'] ?? 0);
      if (count > 0)
        return `${net.process.name} rejected ${count} of its frames as invalid, although the network corrupts nothing`;
    }
    return null;
  }

  transport(process: SimulatedProcess, clock: Clock, machine: NodeId, listen: string): Transport {
    const { bufferBytes, resetsPerMille, transport: options } = this.spec;
    const random = process.simulation.random.stream(`transport of ${process.name}`);
    this.#stacks.powerOn(machine);
    const resolver = this.#resolverOf(process);
    const net = this.#stacks.forProcess({ process, machine, bufferBytes, resetsPerMille, resolver });
    const checked = new KeptConnections(clock, net, this.patienceMs, (problem) => {
      this.examined.add(connectionsKept);
      this.#report(connectionsKept, problem);
    });
    const settings = tcpSettings({
      ...options,
      listen,
      insecure: true,
      platform: { clock: checked.clock, random },
    });
    const transport = new TcpEndpoint({ ...settings, net: checked.net });
    const serve = transport.serveClients.bind(transport);
    transport.serveClients = (group, accept) => serve(group, this.#namingCallers(accept));
    this.#servers.push({ net, transport });
    net.aroundRead = this.#checkReads({ net, transport });
    return transport;
  }

  dial({ process, clock, sharesLinksOf: machine }: Parameters<Wiring['dial']>[0]): Dial {
    const { bufferBytes, resetsPerMille } = this.spec;
    this.#stacks.powerOn(machine);
    const net = this.#stacks.forProcess({
      process,
      machine,
      bufferBytes,
      resetsPerMille,
      resolver: this.#resolverOf(process),
    });
    return tcpDial({ clock, tls: null, net, ...dialTiming });
  }

  /** The clients of all groups that have the same number and placement run in one process, and share its connections. */
  clientPlatform({ number, name, machine, breaksPerMille, caller }: ClientPlacement): ClientPlatform {
    if (caller !== undefined) this.#callers.set(machine, caller);
    const resetsPerMille = Math.max(this.spec.resetsPerMille, breaksPerMille);
    const placement = `on ${machine} with ${resetsPerMille} resets`;
    const first = this.#placements.getOrInsert(number, placement);
    const process = placement === first ? `client ${number}` : `client ${number} ${placement}`;
    const { clock, dial } = this.client(process, { machine, resetsPerMille });
    return { clock, random: this.#network.simulation.random.stream(name), dial };
  }

  /**
   * Returns the client process of this name, and starts it on first use. Its clients share connections. The
   * table of shared connections belongs to a clock, so no other process or run can see it.
   */
  client(name: string, { stalls = false, ...options }: ClientOptions): ClientProcess {
    const known = this.#clients.get(name);
    if (known !== undefined) return known;
    const { simulation } = this.#network;
    const { bufferBytes, resetsPerMille } = this.spec;
    const process = new SimulatedProcess(simulation, name);
    const clock = new SimulatedClock({ simulation, name }).forProcess(process);
    // A client that stalls during a lookup would never end it, and its link would count as stalled forever.
    const resolver = stalls ? undefined : this.#resolverOf(process);
    const net = this.#stacks.forProcess({ process, bufferBytes, resetsPerMille, resolver, ...options });
    const settings = { clock, tls: null, net, ...dialTiming };
    const dial = this.#checkSharing(net, tcpDial(settings));
    const client = { net, clock, dial, stalls };
    this.#clients.set(name, client);
    return client;
  }

  /**
   * Checks that all clients of a process share one connection to each replica. A client that knows only the
   * replica's address may get a second one. A connection that has been silent may have a probe beside it.
   */
  #checkSharing(net: SimulatedNet, dial: Dial): Dial {
    const expectedIds = new Map<string, Set<NodeId>>();
    const silent = new Set<string>();
    return (target, hello, owner) => {
      const { id, address } = target;
      const ids = (expectedIds.get(address) ?? new Set()).add(id);
      expectedIds.set(address, ids);
      const channel = dial(target, hello, {
        ...owner,
        silent: (isSilent) => {
          if (isSilent) silent.add(address);
          owner.silent?.(isSilent);
        },
      });
      const { length } = [...net.sockets].filter(
        ({ remoteAddress, isEnding }) => tcpAddress(remoteAddress) === address && !isEnding,
      );
      if (length > ids.size * (silent.has(address) ? 2 : 1))
        this.#report(
          connectionsBounded,
          `${net.process.name} has ${length} connections to ${address}, although its clients can share them`,
        );
      return channel;
    };
  }

  #namingCallers(accept: AcceptClient): AcceptClient {
    return (channel, identify) => {
      const address = this.#callers.size === 0 ? undefined : identify?.()?.address;
      const caller = this.#callers.get(address?.replace(/:\d+$/, '') ?? '');
      return accept(Object.assign(channel, caller && { caller }), identify);
    };
  }

  #resolverOf(process: SimulatedProcess): Resolver | undefined {
    const timeoutMs = this.spec.dnsTimeoutMs;
    if (timeoutMs === undefined) return undefined;
    return simulatedResolver({
      process,
      timeoutMs,
      isUp: (host) =>
        [tcpAddress(host), serviceAddress(host)].some((address) => this.#stacks.isListening(address)),
      onContended: () => this.examined.add(namesIsolated),
      onStarved: (message) => this.#report(namesIsolated, message),
    });
  }

  /** Checks that a server delivers every message from a peer, and admits no more clients than its limit. */
  #checkReads({ net, transport }: ServingProcess): NonNullable<SocketOwner['aroundRead']> {
    const counts = new WeakMap<SimulatedSocket, FrameCount | null>();
    const { name } = net.process;
    const { clientConnectionsMax } = this.spec.transport;
    return (socket, chunk, read) => {
      this.examined.add(framesIntact).add(connectionsBounded);
      if (!counts.has(socket)) {
        const isFromPeer = socket.isAccepted && this.#servers.some((one) => one.net === socket.peer.owner);
        counts.set(socket, isFromPeer ? new FrameCount() : null);
      }
      const arrived = counts.get(socket)?.messagesIn(chunk) ?? 0;
      const before = transport.stats().messagesReceived;
      read();
      const { messagesReceived, clientConnections = 0 } = transport.stats();
      const delivered = messagesReceived - before;
      if (delivered !== arrived && net.sockets.has(socket))
        this.#report(
          framesIntact,
          `${name} read ${arrived} messages in one chunk, but delivered ${delivered}`,
        );
      if (clientConnections > clientConnectionsMax)
        this.#report(
          connectionsBounded,
          `${name} has ${clientConnections} client connections; at most ${clientConnectionsMax} were allowed`,
        );
    };
  }
}

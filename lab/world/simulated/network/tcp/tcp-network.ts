import { dialTiming } from '../../../../../src/client/options.ts';
import type { Clock } from '../../../../../src/platform/clock.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import { parseAddress } from '../../../../../src/transport/address.ts';
import type { Dial } from '../../../../../src/transport/client-channel.ts';
import type { Transport } from '../../../../../src/transport/contract.ts';
import { tcpDial } from '../../../../../src/transport/tcp/dial.ts';
import { SoleConnection, type TcpDialSettings } from '../../../../../src/transport/tcp/dialled-connection.ts';
import { TcpEndpoint } from '../../../../../src/transport/tcp/transport.ts';
import { tcpSettings } from '../../../../../src/transport/tcp-settings.ts';
import type { TcpSpec } from '../../../../scenario/tcp-spec.ts';
import { SimulatedClock } from '../../engine/clock.ts';
import { SimulatedProcess } from '../../engine/process.ts';
import type { SimulatedNetwork } from '../network.ts';
import { type NetOptions, type SimulatedNet, TcpStacks } from './net.ts';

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
export class TcpNetwork {
  readonly spec: TcpSpec;
  readonly #network: SimulatedNetwork;
  readonly #stacks: TcpStacks;
  readonly #servers: ServingProcess[] = [];
  readonly #clients = new Map<string, ClientProcess>();

  constructor(network: SimulatedNetwork, spec: TcpSpec) {
    this.spec = spec;
    this.#network = network;
    this.#stacks = new TcpStacks(network);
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
    const net = this.#stacks.forProcess({ process, machine, bufferBytes, resetsPerMille });
    const settings = tcpSettings({ ...options, listen, platform: { clock, random } });
    const transport = new TcpEndpoint({ ...settings, net });
    this.#servers.push({ net, transport });
    return transport;
  }

  /**
   * Returns the client process of this name, and starts it on first use. Its clients share connections. The
   * table of shared connections belongs to a clock, so no other process or run can see it.
   */
  client(name: string, { stalls = false, ...options }: ClientOptions): ClientProcess {
    const known = this.#clients.get(name);
    if (known !== undefined) return known;
    const { simulation } = this.#network;
    const { bufferBytes, resetsPerMille, oldClientsPerMille } = this.spec;
    const process = new SimulatedProcess(simulation, name);
    const clock = new SimulatedClock({ simulation, name }).forProcess(process);
    const net = this.#stacks.forProcess({ process, bufferBytes, resetsPerMille, ...options });
    const isOld = simulation.random.stream(`protocol of ${name}`).chance(oldClientsPerMille);
    const dial = (isOld ? firstVersionDial : tcpDial)({ clock, tls: null, net, ...dialTiming });
    const client = { net, clock, dial, stalls };
    this.#clients.set(name, client);
    return client;
  }
}

/** Dials as release `0c3e1e1` does: with protocol version 1001, and one connection for each channel. */
function firstVersionDial(settings: TcpDialSettings): Dial {
  const activity = { sends: 0 };
  return ({ id, address: text }, hello, owner) => {
    const address = parseAddress(text);
    if (typeof address === 'string') throw new Error(address);
    const target = { id, address, settings, credentials: undefined, activity, timeoutsInARow: 0 };
    const { channel } = new SoleConnection(target, hello, owner);
    const noteUse = (): void => {
      activity.sends += 1;
    };
    return {
      get queuedBytes() {
        return channel.queuedBytes;
      },
      send: (message) => {
        noteUse();
        channel.send(message);
      },
      expectNews: noteUse,
      close: (reason) => channel.close(reason),
    };
  };
}

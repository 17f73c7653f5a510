import type { Clock } from '../../../../src/platform/clock.ts';
import type { Random } from '../../../../src/platform/random.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Dial } from '../../../../src/transport/client-channel.ts';
import type { Transport } from '../../../../src/transport/contract.ts';
import { SimulatedClock } from './engine/clock.ts';
import { SimulatedProcess } from './engine/process.ts';
import { type DiallingClient, simulatedDial } from './network/dial.ts';
import type { SimulatedNetwork } from './network/network.ts';
import { simulatedTransport } from './network/transport.ts';

/** The way in which processes communicate over the simulated network. */
export interface Wiring {
  /** The number of timers that an idle process keeps for each of its peers. */
  readonly timersPerPeer: number;
  /** Returns the address at which the replica on this host listens. */
  addressOf(host: string): string;
  transport(process: SimulatedProcess, clock: Clock, machine: NodeId, address: string): Transport;
  /** Returns the connections of an existing process. */
  dial(client: Omit<DiallingClient, 'network'>): Dial;
  clientPlatform(client: ClientPlacement): ClientPlatform;
}

export interface ClientPlacement extends Pick<DiallingClient, 'caller'> {
  /** The client's number, which is unique within its group. */
  readonly number: number;
  /** The client's name, which is unique within the run. */
  readonly name: string;
  /** The machine whose links the client uses. */
  readonly machine: NodeId;
  /** The chance, in thousandths, that the connection breaks just before a response. */
  readonly breaksPerMille: number;
}

export interface ClientPlatform {
  readonly clock: Clock;
  readonly random: Random;
  readonly dial: Dial;
}

/** The default wiring, which passes whole messages. */
export function messageWiring(network: SimulatedNetwork): Wiring {
  const { simulation } = network;
  return {
    timersPerPeer: 0,
    addressOf: (host) => host,
    transport: (process, _clock, machine, address) => simulatedTransport(network, process, machine, address),
    dial: (client) => simulatedDial({ network, ...client }),
    clientPlatform: ({ name, machine, breaksPerMille, caller }) => {
      const process = new SimulatedProcess(simulation, name);
      const clock = new SimulatedClock({ simulation, name }).forProcess(process);
      const random = simulation.random.stream(name);
      const dial = simulatedDial({
        network,
        process,
        clock,
        sharesLinksOf: machine,
        random: random.stream('connections'),
        breaksPerMille,
        caller,
      });
      return { clock, random, dial };
    },
  };
}

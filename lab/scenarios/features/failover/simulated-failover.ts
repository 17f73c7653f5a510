import type { NodeId } from '../../../../src/raft/identity.ts';
import type { RaftOptions } from '../../../../src/raft/options.ts';
import type { LocalEndpoint, Transport } from '../../../../src/transport/contract.ts';
import type { FailoverSpec } from '../../../model/scenario/feature-specs.ts';
import { baselineOf } from '../../../model/scenario/link-settings.ts';
import type { NetworkSpec, Scenario } from '../../../model/scenario/scenario.ts';
import type { Link } from '../../../worlds/faults/world.ts';
import type { StartingProcess } from '../../../worlds/world/simulated/cluster-extension.ts';
import type { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Extension } from '../../../worlds/world/simulated/extension.ts';
import type { SimulatedNetwork } from '../../../worlds/world/simulated/network/network.ts';
import { defaultFailover } from './settings.ts';

interface OpenEndpoint {
  readonly process: SimulatedProcess;
  readonly local: LocalEndpoint;
}

/**
 * Implements `cluster.failover`: it calls `peerLost` on the replicas as a transport would, after crashes and also
 * after partitions. Each report is delivered or dropped at random, so reports can be one-sided as well as false.
 */
export class SimulatedFailover implements Extension {
  readonly #network: SimulatedNetwork;
  readonly #spec: FailoverSpec;
  readonly #links: NetworkSpec;
  readonly #random: SimulatedRandom;
  /** The latest endpoint of each machine. */
  readonly #endpoints = new Map<NodeId, OpenEndpoint>();

  /** @param name - Distinguishes the random streams of several clusters on the same machines. */
  constructor(network: SimulatedNetwork, scenario: Scenario, name = 'failover') {
    this.#network = network;
    this.#spec = scenario.cluster.failover ?? defaultFailover;
    this.#links = scenario.network;
    this.#random = network.simulation.random.stream(name);
  }

  /** Returns the options in which this process differs from the rest of the cluster. */
  raftOptions({ name }: SimulatedProcess): Partial<RaftOptions> {
    const random = this.#random.stream(name);
    return {
      ...(random.chance(this.#spec.disabledPerMille) ? { fastFailover: false } : {}),
      ...(random.chance(this.#spec.withoutLeasesPerMille) ? { clockDriftMaxRatio: null } : {}),
    };
  }

  onProcessStart({ transport, machine, process }: StartingProcess): undefined {
    this.watch(transport, machine, process);
  }

  /** Makes the endpoint that opens `transport` get reports, and be the subject of reports. */
  watch(transport: Transport, machine: NodeId, process: SimulatedProcess): void {
    const open = transport.open.bind(transport);
    transport.open = (local) => {
      this.#endpoints.set(machine, { process, local });
      return open(local);
    };
    if (this.#links.tcp !== undefined || this.#spec.crashesReportedPerMille === 0) return;
    process.onKill((power) => {
      if (power) return;
      for (const to of this.#endpoints.keys()) {
        const link = { from: machine, to };
        if (!this.#network.isCut(link)) this.#report(link, this.#spec.crashesReportedPerMille);
      }
    });
  }

  onCut(links: readonly Link[]): void {
    for (const link of links) this.#report(link, this.#spec.cutsReportedPerMille);
  }

  /** Tells `to` that `from` is gone, after the messages in flight have arrived and a redial has failed. */
  #report({ from, to }: Link, perMille: number): void {
    const lost = this.#endpoints.get(from)?.local.identity.id;
    const told = this.#endpoints.get(to);
    if (lost === undefined || told === undefined || from === to || !this.#random.chance(perMille)) return;
    const latencyUs = baselineOf(this.#links, { from, to }).latency.toMs * 1000;
    const label = `${to} is told that ${lost} is gone`;
    this.#network.simulation.schedule(
      this.#random.duration({ fromUs: latencyUs, toUs: 3 * latencyUs }),
      label,
      () => told.process.deliver(label, 'input', () => told.local.peerLost?.(lost)),
    );
  }
}

import type { NodeId } from '../../../../src/raft/identity.ts';
import type { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import { ServiceInstance } from '../../../worlds/world/simulated/service/instance.ts';
import { SqlFiles } from '../../../worlds/world/simulated/service/sql-files.ts';
import type { Wiring } from '../../../worlds/world/simulated/wiring.ts';
import { overlay } from '../../programs/tracing/overlay.ts';
import type { WitnessedCluster } from '../../under-faults/cluster/witnessed-cluster.ts';

/** With the default interval, the heartbeats of this group would double the cost of a run. */
const NODE = { raft: { heartbeatIntervalMs: 250 } };

/**
 * Keeps the keys, locks and jobs of a script's workers. Each node gets a member of a service, which shares the node's process, disk
 * and links, and so its faults.
 */
export class CoordinationGroup {
  /** Whether a worker has taken a part of its service that needs this group. */
  isUsed = false;
  readonly #isLeftOut: boolean;
  readonly #cluster: WitnessedCluster;
  readonly #processes = new Map<NodeId, SimulatedProcess>();
  readonly #instances = new Map<NodeId, ServiceInstance<null>>();

  /** Create it before the nodes start. */
  constructor(cluster: WitnessedCluster, isLeftOut: boolean) {
    this.#isLeftOut = isLeftOut;
    this.#cluster = cluster;
    cluster.world.extensions.push({
      onProcessStart: ({ machine, process }) => {
        this.#processes.set(machine, process);
        this.#instances.get(machine)?.runInside(process);
        return undefined;
      },
    });
  }

  /** The wiring of the workers' clients. If the run leaves the group out, their connections stay silent, and so cost nothing. */
  get wiring(): Wiring {
    const { wiring } = this.#cluster.world;
    if (!this.#isLeftOut) return wiring;
    const dial: Wiring['dial'] = () => () => ({ queuedBytes: 0, send() {}, close() {} });
    return overlay(wiring, { dial });
  }

  start(): void {
    if (this.#isLeftOut) return;
    const { world } = this.#cluster;
    const { bootstrapIds: members, network } = world;
    for (const id of members) {
      const machine = {
        id,
        members,
        hardware: world.machine(id),
        network,
        wiring: () => world.wiring,
        sqlFiles: new SqlFiles(),
      };
      const instance: ServiceInstance<null> = new ServiceInstance(machine, null, {
        load: async (_release, boot) => ({
          options: { node: NODE },
          app: () => {},
          onFailed: () => instance.exit(boot),
        }),
      });
      this.#instances.set(id, instance);
      instance.runInside(this.#processes.get(id) as SimulatedProcess);
      instance.start();
    }
  }

  dispose(): void {
    for (const instance of this.#instances.values()) instance.dispose();
    this.#instances.clear();
  }
}

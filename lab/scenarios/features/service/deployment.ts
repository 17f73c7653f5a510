import type { Observation } from '../../../../src/node/base/observation.ts';
import { messageOf } from '../../../../src/platform/thrown-value.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { ServiceGroup } from '../../../../src/service/options.ts';
import type { ServiceRelease } from '../../../model/scenario/feature-specs.ts';
import type { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import {
  type Boot,
  type LoadedApplication,
  ServiceInstance,
} from '../../../worlds/world/simulated/service/instance.ts';
import type { ServiceMachine } from '../../../worlds/world/simulated/service/service-process.ts';
import { SqlFiles } from '../../../worlds/world/simulated/service/sql-files.ts';
import type { Wiring } from '../../../worlds/world/simulated/wiring.ts';
import { SimulatedFailover } from '../failover/simulated-failover.ts';
import type { ServiceRun } from './parts/contract.ts';

export type Instance = ServiceInstance<ServiceRelease>;

export interface DeploymentHooks {
  load(instance: Instance, boot: Boot): Omit<LoadedApplication, 'onFailed'>;
  observe(member: NodeId, group: ServiceGroup, observation: Observation): void;
  onEnded(member: NodeId, power: boolean): void;
  /** Whether a fault explains why a member has failed. It is then restarted. */
  explains(member: NodeId, error: unknown): boolean;
  /** Whether a fault has deleted the member's directory, which explains a failure of its storage. */
  wasDeleted(member: NodeId): boolean;
}

/** The instances of a service on the machines of a scenario, and their rolling deploys. */
export class Deployment {
  /** A member for every machine, although that of a spare stays down, followed by the clients. */
  readonly all: readonly Instance[];
  /** The members that new processes find in their endpoints. */
  readonly members: Set<NodeId>;
  /** Resolves when the latest deploy has ended. Deploys take turns. */
  deploys: Promise<void> = Promise.resolve();
  readonly #context: ServiceRun;
  readonly #hooks: DeploymentHooks;
  readonly #usedMachines = new Set<NodeId>();
  readonly #failover: SimulatedFailover;

  constructor(context: ServiceRun, hooks: DeploymentHooks) {
    const { cluster, simulation, scenario } = context.run;
    const { clients = 0, clientsOn = cluster.bootstrapIds } = context.spec;
    this.#context = context;
    this.#hooks = hooks;
    this.#failover = new SimulatedFailover(cluster.network, scenario, 'failover of the service');
    this.members = new Set(cluster.bootstrapIds);
    this.all = [
      ...cluster.machineIds.map((id) => this.#create(id)),
      ...Array.from({ length: clients }, (_, at) =>
        this.#create(`client-${at + 1}`, clientsOn[at % clientsOn.length]),
      ),
    ];
    for (const id of clientsOn.filter((one) => !this.members.has(one)))
      simulation.schedule(0, `${id} starts`, () => cluster.restart(id));
  }

  /** The current members, followed by the clients. */
  get instances(): Instance[] {
    return this.all.filter(({ id, runsOn }) => id !== runsOn || this.members.has(id));
  }

  memberOn(machine: NodeId): Instance {
    return this.all.find(({ id }) => id === machine) as Instance;
  }

  onProcessStart(machine: NodeId, process: SimulatedProcess): void {
    const isFirst = !this.#usedMachines.has(machine);
    this.#usedMachines.add(machine);
    for (const instance of this.all.filter(({ runsOn }) => runsOn === machine)) {
      instance.runInside(process);
      if (isFirst && this.instances.includes(instance)) instance.start();
    }
  }

  /** Starts a new member with an empty disk, and with the release of an existing one. */
  add(id: NodeId): void {
    const { cluster } = this.#context.run;
    const instance = this.memberOn(id);
    instance.release = (this.instances[0] as Instance).release;
    this.members.add(id);
    if (this.#usedMachines.has(id)) {
      cluster.wipe(id);
      instance.start();
    }
    cluster.restart(id);
  }

  /** Restarts instances one after another. Like Kubernetes, it goes on only when the last one's readiness probe succeeds. */
  roll(instances: readonly Instance[], release: ServiceRelease, losesDatabase: boolean): Promise<void> {
    this.deploys = this.deploys.then(async () => {
      for (const instance of instances) {
        const isRemoved = (): boolean => !this.instances.includes(instance);
        instance.release = release;
        if (isRemoved() || !this.#usedMachines.has(instance.runsOn)) continue;
        await instance.stop();
        if (losesDatabase) instance.sqlFiles.delete();
        instance.start();
        await this.#context.until(() => isRemoved() || instance.isReady());
      }
    });
    return this.deploys;
  }

  /** Returns the cluster's wiring, with reports of the members' crashes. */
  #wiring(): Wiring {
    const { wiring } = this.#context.run.cluster;
    return {
      timersPerPeer: wiring.timersPerPeer,
      addressOf: (host) => wiring.addressOf(host),
      dial: (client) => wiring.dial(client),
      clientPlatform: (client) => wiring.clientPlatform(client),
      transport: (process, clock, machine, address) => {
        const transport = wiring.transport(process, clock, machine, address);
        this.#failover.watch(transport, machine, process);
        return transport;
      },
    };
  }

  #create(id: NodeId, clientOn?: NodeId): Instance {
    const { cluster, report } = this.#context.run;
    const [hooks, { members }] = [this.#hooks, this];
    const isMember = clientOn === undefined;
    const hardware = cluster.machine(clientOn ?? id);
    const machine: ServiceMachine = {
      id,
      get members() {
        return cluster.machineIds.filter((one) => one === id || members.has(one));
      },
      ...(isMember ? {} : { clientOn }),
      hardware,
      network: cluster.network,
      wiring: () => this.#wiring(),
      sqlFiles: new SqlFiles(),
      observe(group, observation) {
        hooks.observe(id, group, observation);
        if (!hooks.wasDeleted(id)) hardware.checkStorage(observation);
      },
    };
    const load = async (_: ServiceRelease, boot: Boot): Promise<LoadedApplication> => {
      const { failedOperations } = hardware.device;
      const onFailed = (error: unknown): void => {
        const isStart = boot.running === null;
        boot.shutdown.abort();
        if (
          (isMember && hooks.explains(id, error)) ||
          (isStart &&
            hardware.device.failedOperations > failedOperations &&
            hardware.explainsFailedStart(error))
        )
          instance.exit(boot);
        else
          report(
            'no-failure',
            `the service on ${id} ${isStart ? 'did not start' : 'failed'}: ${messageOf(error)}`,
          );
      };
      return { ...hooks.load(instance, boot), onFailed };
    };
    const onEnded = (power: boolean): void => void (isMember && hooks.onEnded(id, power));
    const instance: Instance = new ServiceInstance<ServiceRelease>(
      machine,
      { migrations: [], renamed: false },
      { load, onEnded },
    );
    return instance;
  }
}

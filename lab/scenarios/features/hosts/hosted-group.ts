import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { Configuration, Member } from '../../../../src/raft/membership/configuration.ts';
import { GroupView } from '../../../worlds/world/group-view.ts';
import { settledConfiguration } from '../../../worlds/world/membership/admin-calls.ts';
import type { SimulatedCluster } from '../../../worlds/world/simulated/cluster.ts';
import type { SimulatedMachine } from '../../../worlds/world/simulated/machine.ts';
import type { ObservedReplicas } from '../../../worlds/world/stage.ts';

/**
 * An additional Raft group on the machines of a cluster. A fault on a machine affects this group's replica
 * there too.
 */
export class HostedGroup<Command, Result, Query, Answer> extends GroupView implements ObservedReplicas {
  readonly name: GroupId;
  readonly #cluster: SimulatedCluster<Command, Result, Query, Answer>;

  constructor(name: GroupId, cluster: SimulatedCluster<Command, Result, Query, Answer>) {
    super({
      machineIds: cluster.machineIds,
      bootstrapIds: cluster.bootstrapIds,
      nowMs: () => cluster.nowMs,
      isRunning: (id) => cluster.machine(id).running,
    });
    this.name = name;
    this.#cluster = cluster;
  }

  get leaderAppliesSlowly(): boolean {
    const leader = this.leader();
    return leader !== null && !this.#cluster.machine(leader).appliesAtFullSpeed;
  }

  settled(): Configuration | null {
    const leader = this.leader();
    return leader === null ? null : settledConfiguration(this.machine(leader));
  }

  isHealthy({ id, incarnation, address }: Member): boolean {
    const machine = this.#cluster.machine(id);
    return machine.address === address && machine.healthyIncarnationIn(this.name) === incarnation;
  }

  areConnected(one: NodeId, other: NodeId, toleratedMs?: number): boolean {
    return this.#cluster.areConnected(one, other, toleratedMs);
  }

  /** Returns a view of the machine that exposes this group's replica. */
  machine(id: NodeId): Pick<SimulatedMachine<Command, Result, Query, Answer>, 'node' | 'call'> {
    const machine = this.#cluster.machine(id);
    return { node: machine.nodeOf(this.name), call: (make) => machine.call(make, this.name) };
  }
}

import type { Observation } from '../../../../src/node/base/observation.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { GroupAction } from '../../../model/scenario/feature-specs.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import { endsProcess, type Violation, type WorldObservation } from '../../../worlds/checkers/checker.ts';
import {
  effective,
  type FaultHandle,
  healAll,
  skipped,
  unlessAny,
} from '../../../worlds/faults/active-fault.ts';
import type { KvResult } from '../../../worlds/workload/history.ts';
import type { KvCommand, KvQuery } from '../../../worlds/workload/kv.ts';
import type { KvClients } from '../../../worlds/workload/kv-clients.ts';
import { Holds } from '../../../worlds/world/fault-effects/holds.ts';
import type { CheckedGroup } from '../../../worlds/world/simulated/checked-group.ts';
import type { AdditionalGroup, SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import type { GroupFaults } from '../../../worlds/world/simulated/group-faults.ts';
import type { Driver } from '../../../worlds/world/stage.ts';
import { GroupMembership } from './group-membership.ts';
import { messageDelayMaxMs } from './group-scenario.ts';
import { HostedGroup } from './hosted-group.ts';

const POLL_INTERVAL_MS = 10;

type Replicas = HostedGroup<KvCommand, KvResult, KvQuery, KvResult>;

/**
 * A Raft group after the first, with the faults that affect it alone. A fault can remove the group from all
 * hosts and create it again. Each such *generation* is a new cluster, with its own clients, history and
 * checkers.
 */
export class OtherGroup implements AdditionalGroup {
  readonly name: GroupId;
  readonly scenario: Scenario;
  readonly membership: GroupMembership<KvCommand, KvResult, KvQuery, KvResult>;
  readonly #run: SimulatedRun;
  #current: CheckedGroup<Replicas>;
  #generation = 0;
  /** The conditions that the next generation waits for: the end of the faults, the removals and the old clients. */
  readonly #recreation = new Holds(() => this.#beginGeneration());
  /** Lets the hosts open the group again. Null unless the group is being recreated. */
  #reopen: (() => void) | null = null;

  constructor(run: SimulatedRun, name: GroupId, scenario: Scenario) {
    this.#run = run;
    this.name = name;
    this.scenario = scenario;
    this.#current = this.#newGeneration();
    this.membership = new GroupMembership({
      simulation: run.simulation,
      scenario,
      replicas: () => this.replicas,
      keepClosed: (id) => this.#faultsOn(id).keepClosed(),
      remove: (id, onRemoved) => this.#remove(id, onRemoved),
      found: (violation) => this.found(violation),
    });
  }

  get current(): CheckedGroup<Replicas> {
    return this.#current;
  }

  /** The number of times that the group has been recreated. */
  get generation(): number {
    return this.#generation;
  }

  get replicas(): Replicas {
    return this.#current.replicas;
  }

  get clients(): KvClients {
    return this.#current.clients;
  }

  get drivers(): readonly Driver[] {
    return this.#current.drivers;
  }

  found(violation: Violation): void {
    this.#current.found(violation);
  }

  /** Passes an event of one of the group's replicas, or of its machine, to the group's checkers. */
  observe(event: WorldObservation): void {
    const { replicas, trace } = this.#current;
    if (event.kind === 'replica') replicas.observe(event.replica, event.observation);
    else if (endsProcess(event)) replicas.ended(event.replica);
    trace.observe(event);
    this.#current.check(event);
  }

  /** Observes an event of one of the group's replicas, and checks that the replica stops only for a reason. */
  observeReplica(machine: NodeId, observation: Observation): void {
    const { cluster } = this.#run;
    this.observe({ atMs: cluster.nowMs, replica: machine, kind: 'replica', observation });
    cluster.lostSnapshots.observe(machine, this.name, observation);
    if (observation.kind !== 'stopped' || this.membership.explainsStop(machine, observation.error)) return;
    if (observation.error !== null || !cluster.machine(machine).hasClosed(this.name))
      cluster.checkStop(machine, observation);
  }

  /** Runs the checks that need the complete history of the current generation. */
  finish(): void {
    const violation = this.#current.checkers.finish(this.#run.cluster.nowMs);
    if (violation !== null) this.found(violation);
  }

  /** Injects a fault into the group's replicas on these machines, until the returned function is called. */
  disrupt(action: GroupAction, on: readonly NodeId[]): FaultHandle {
    // A membership change cannot follow the group into a new generation, so the two exclude each other.
    if (action === 'recreate')
      return this.membership.isChanging
        ? skipped('a membership change was in progress')
        : effective(this.#recreate());
    if (action === 'leave' || action === 'demote')
      return on[0] === undefined || this.#reopen !== null
        ? skipped('the group was being recreated')
        : this.membership.begin(action, on[0]);
    const faults = on.map((id) => this.#faultsOn(id));
    if (action === 'fail-snapshots')
      return {
        heal: healAll(faults.map((one) => one.failSnapshots())),
        whyNoEffect: unlessAny(
          faults.map(({ effects }) => effects.watch('name-failed')),
          'no snapshot file was used',
        ),
      };
    if (action === 'remove') for (const id of on) this.#remove(id, () => {});
    return effective(healAll(faults.map((one) => one.keepClosed())));
  }

  #recreate(): () => void {
    const heal = this.#recreation.take();
    if (this.#reopen !== null) return heal;
    const { cluster } = this.#run;
    void this.clients.stop().then(this.#recreation.take());
    this.#current.onClusterReplaced(cluster.machineIds, Number.POSITIVE_INFINITY);
    for (const id of cluster.machineIds) {
      const release = this.#recreation.take();
      this.#remove(id, () => this.#afterLastMessage(release));
    }
    this.#reopen = healAll(cluster.machineIds.map((id) => this.#faultsOn(id).keepClosed()));
    return heal;
  }

  /**
   * Calls `callback` once no message that has already been sent can still arrive. A replica that receives a
   * message of the old cluster while it bootstraps must assume that this cluster exists (docs/internals/decisions/0015).
   */
  #afterLastMessage(callback: () => void, waitedMs = 0): void {
    const { simulation, cluster } = this.#run;
    // A retransmission can be lost as well, so a connection may still be stalled after the usual delay.
    if (waitedMs >= messageDelayMaxMs(this.scenario) && !cluster.network.hasStall) {
      callback();
      return;
    }
    simulation.schedule(POLL_INTERVAL_MS * 1000, `the messages of ${this.name} drain`, () =>
      this.#afterLastMessage(callback, this.#mayHoldMessages ? 0 : waitedMs + POLL_INTERVAL_MS),
    );
  }

  /** A TCP connection keeps its data for as long as its link is faulty or one of its processes is paused. */
  get #mayHoldMessages(): boolean {
    const { network, machineIds, machines } = this.#run.cluster;
    if (this.scenario.network.tcp === undefined) return false;
    return (
      [...machines.values()].some(({ running }) => !running) ||
      machineIds.some((from) => machineIds.some((to) => network.hasFault({ from, to })))
    );
  }

  #remove(id: NodeId, onRemoved: () => void): void {
    const { cluster } = this.#run;
    cluster.machine(id).groups.remove(this.name, () => {
      // To the group's checkers, a removed replica is one whose disk was wiped.
      this.observe({ atMs: cluster.nowMs, replica: id, kind: 'wiped', keepsDisk: true });
      // A state without a log keeps its replica out of a new cluster, so the operator deletes both (docs/reference/persistence.md).
      if (this.scenario.cluster.replicas === 1 || this.#reopen !== null)
        for (const driver of this.#current.drivers) driver.deleteState?.(id);
      onRemoved();
    });
  }

  #beginGeneration(): void {
    this.finish();
    this.#generation += 1;
    this.#current = this.#newGeneration();
    this.clients.start();
    this.#reopen?.();
    this.#reopen = null;
  }

  #newGeneration(): CheckedGroup<Replicas> {
    return this.#run.newGroup(this.name, this.scenario, new HostedGroup(this.name, this.#run.cluster));
  }

  #faultsOn(id: NodeId): GroupFaults {
    return this.#run.cluster.machine(id).groups.faultsOf(this.name);
  }
}

import type { GroupId } from '../../../../src/raft/identity.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { WorldObservation } from '../../checkers/checker.ts';
import type { Bursts } from '../../workload/bursts.ts';
import type { KvResult } from '../../workload/history.ts';
import type { KvCommand, KvQuery } from '../../workload/kv.ts';
import type { CheckedFeature } from '../expectations.ts';
import type { GroupUnderTest } from '../stage.ts';
import type { CheckedGroup, GroupDriver, GroupReplicas, KvCluster } from './checked-group.ts';
import type { ClusterExtension } from './cluster-extension.ts';
import type { Simulation } from './engine/simulation.ts';

export interface SimulatedFeature extends CheckedFeature {
  /** Sets the feature up for one simulated run. Returns undefined if the scenario does not use it. */
  simulate?(run: SimulatedRun): Extension | undefined;
}

/** The parts of a simulated run that a feature works with. The cluster has not started when the feature gets them. */
export interface SimulatedRun {
  readonly scenario: Scenario;
  readonly simulation: Simulation;
  readonly cluster: KvCluster;
  /** Returns the current generation of a group. */
  readonly group: (name: GroupId) => CheckedGroup;
  /** Creates the clients, drivers and checkers of an additional group. */
  readonly newGroup: <Replicas extends GroupReplicas>(
    name: GroupId,
    scenario: Scenario,
    replicas: Replicas,
  ) => CheckedGroup<Replicas>;
  /** Returns the times at which a fault has started or ended so far. A trigger or an election can delay a step. */
  readonly faultTimes: () => readonly number[];
  /** Returns the schedule of bursts for the workload with this name. */
  readonly bursts: (workload: string) => Bursts;
  /** Reports a violation that is found now. Does nothing if `message` is null. */
  readonly report: (checker: string, message: string | null) => void;
  /** The features add each of their `properties` once they have had something to judge by it. */
  readonly examined: Set<string>;
  /** Runs the simulation until `atMs` or until `when` returns true. */
  readonly runUntil: (atMs: number, when: () => boolean) => Promise<void>;
  /** Like `runUntil`, but does not call `sample`, whose checks cannot follow a cluster that is replaced. */
  readonly runUnsampled: (atMs: number, when: () => boolean) => Promise<void>;
  /** Whether the run has found a violation or was cut short. */
  readonly isOver: () => boolean;
}

/** The hooks of a feature in one simulated run, in the order of the run. Each is called in the order of the features. */
export interface Extension extends ClusterExtension<KvCommand, KvResult, KvQuery, KvResult> {
  /** Returns the feature's driver and checkers for a group. It is called again for a group that is recreated. */
  drive?(group: CheckedGroup): GroupDriver | undefined;
  /** Creates the additional groups that `groups` declares. It is called once the first group exists. */
  createGroups?(): readonly AdditionalGroup[];
  /** Called whenever the simulation starts to run. The returned function is called when it stops. */
  whileRunning?(): () => void;
  /** Called with each event of the first group's replicas and of the machines, before the drivers see it. */
  observe?(observation: WorldObservation): void;
  /** Called at short intervals, for checks that depend on the passing of time. */
  sample?(): void;
  /** With `expect.majority-serves-within`, called when only the faults without a duration are left. */
  whileFaultsStay?(): Promise<void>;
  /** Completes the feature's work once the faults have healed. The time for recovery starts afterwards. */
  heal?(): Promise<void>;
  /** Called when the clients have stopped and the members agree, before the final checks of the checkers. */
  finish?(): Promise<void>;
  /** Checks that the feature's resources return to their bounds once the clients have stopped. */
  checkAtRest?(): Promise<void>;
  /** Runs checks that make requests of the cluster, after it has come to rest. */
  checkService?(): Promise<void>;
  /** Checks the data directories. This is the last check, and may replace the cluster. */
  checkDirectories?(): Promise<void>;
  /** Releases real resources, however the run has ended. */
  dispose?(): void;
}

/** A Raft group after the first. */
export interface AdditionalGroup extends GroupUnderTest {
  readonly current: CheckedGroup;
  /** Called with each event of a machine, such as a crash. */
  observe(event: WorldObservation): void;
  /** Runs the checks that need the complete history. */
  finish(): void;
}

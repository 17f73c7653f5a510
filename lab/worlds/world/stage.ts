import type { Random } from '../../../src/platform/random.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { Scenario } from '../../model/scenario/scenario.ts';
import type { Checker, Violation, WorldObservation } from '../checkers/checker.ts';
import type { CheckerResult } from '../checkers/checker-set.ts';
import type { Leaders } from '../checkers/liveness/leadership-bounds.ts';
import type { KvClients } from '../workload/kv-clients.ts';
import type { ConvergingCluster } from './availability/agreement.ts';
import type { ClusterHealth } from './availability/healthy-quorum.ts';
import type { Cluster } from './cluster.ts';
import type { CheckedFeature } from './expectations.ts';
import type { Leadership } from './group-view.ts';
import type { Machine } from './machine.ts';

/**
 * The extra checkers and the observer that a scenario run passes to its `Stage`, the simulated or
 * real-process environment that hosts the cluster.
 */
export interface StageHooks {
  /** Returns the times at which a fault has started or ended so far. */
  readonly faultTimes?: () => readonly number[];
  /** Checkers to run in addition to the standard ones. */
  readonly checkers: readonly Checker[];
  /** Called with each event that is observed in a replica or on its machine, as soon as it is available. */
  readonly observe: (observation: WorldObservation) => void;
  /** Called with every event when the checkers see it. On real processes, `observe` gets only some of them. */
  readonly measure?: ((observation: WorldObservation) => void) | undefined;
}

/**
 * The environment, simulated or on real processes, in which a scenario runs: a key-value cluster, its
 * clients, and checkers that verify every step. It injects no faults itself; its caller does.
 */
export interface Stage {
  readonly features: readonly CheckedFeature[];
  /** The `properties` of the features for which the run had something to judge. Default: none. */
  readonly examined?: ReadonlySet<string>;
  /** When a replica discarded its state for a repair. That can be long after the step that began the repair. */
  readonly repairedAtMs?: readonly number[];
  readonly cluster: Pick<Cluster<Machine>, keyof Cluster<Machine>>;
  readonly clients: KvClients;
  readonly drivers: readonly Driver[];
  /**
   * The additional Raft groups on the same machines. This excludes the default group, to which `cluster` and
   * `clients` belong.
   */
  readonly otherGroups: readonly GroupUnderTest[];
  /** The random stream for choices in the scenario's schedule of faults, such as their targets. */
  readonly timelineRandom: Random;
  readonly nowMs: number;
  /** The first violation that a checker found in this run, or null. Checking stops after the first one. */
  readonly violation: Violation | null;
  schedule(delayMs: number, label: string, callback: () => void): void;
  /** Adds a line to the trace that is shown with a violation. */
  note(line: string): void;
  /**
   * Runs the callback once the checkers have seen every event up to now. In the simulator that is
   * immediately. On real processes, the checkers see the recorded events only after the run, so the callback
   * runs then.
   */
  notifyCheckers(notify: () => void): void;
  found(violation: Violation): void;
  /**
   * Runs the cluster until the time `atMs`, until `when` returns true, or until a violation is found. Calls
   * `onSlice` periodically in the meantime.
   */
  runUntil(atMs: number, when: () => boolean, onSlice: () => void): Promise<void>;
  /**
   * Runs the end-of-run checks, which need the complete history of the run, and returns the first violation,
   * if any.
   */
  finish(): Violation | null | Promise<Violation | null>;
  /** Checks `expect.majority-serves-within`, when only the faults without a duration are left. */
  whileFaultsStay?(): Promise<void>;
  /** Completes the work that the features have begun, after the faults. Undefined if there is no such work. */
  readonly heal?: (() => Promise<void>) | undefined;
  /** Lets the features end their work, before `finish`. */
  finishFeatures?(): Promise<void>;
  /** Keeps the cluster running after the clients have stopped, for further checks. This may replace the cluster. */
  checkIdleCluster?(): Promise<void>;
  readonly results: readonly CheckerResult[];
}

/** The replicas of one Raft group, as the availability and convergence checks see them. */
export interface ObservedReplicas extends Leaders, ClusterHealth, ConvergingCluster {
  readonly machineIds: readonly NodeId[];
  readonly leaderships: readonly Leadership[];
}

/** One replicated key-value map (a Raft group) with its clients. Most clusters have only one. */
export interface GroupUnderTest {
  /** The scenario, with its workload and expectations adjusted for this Raft group. */
  readonly scenario: Scenario;
  readonly replicas: ObservedReplicas;
  readonly clients: KvClients;
  readonly drivers: readonly Driver[];
  found(violation: Violation): void;
}

/** The work of one feature in one group, beside the key-value clients. Each `why` is null once its wait is over. */
export interface Driver {
  readonly checkers?: readonly Checker[];
  /** Describes what the workload waits for before it starts, in addition to a leader. */
  readonly whyNotReady?: string | null;
  /** Called when the clients start. */
  start?(): void;
  /** Called when all faults have healed. The driver must then bring its work to an end. */
  onHealed?(): void;
  /** Describes what the cluster must still do before the clients stop. */
  readonly whyNotServed?: string | null;
  /** Describes unfinished work that keeps the members from converging. */
  readonly whyStillWriting?: string | null;
  /** Describes other unfinished work. */
  readonly whyNotIdle?: string | null;
  /** The times at which the driver deliberately disturbed the leader. */
  readonly disruptedAtMs?: readonly number[];
}

import type { Random } from '../../src/platform/random.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import type { Checker, Violation, WorldObservation } from '../checkers/checker.ts';
import type { CheckerResult } from '../checkers/checker-set.ts';
import type { Leaders } from '../checkers/liveness/leadership-bounds.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { KvClients } from '../workload/kv-clients.ts';
import type { ConvergingCluster } from './agreement.ts';
import type { Cluster } from './cluster.ts';
import type { Leadership } from './group-view.ts';
import type { ClusterHealth } from './healthy-quorum.ts';
import type { Machine } from './machine.ts';

/** The hooks that a scenario run passes to the stage on which it runs. */
export interface StageHooks {
  /** Checkers to run in addition to the standard ones. */
  readonly checkers: readonly Checker[];
  /** Called with each observation as soon as it is available. */
  readonly observe: (observation: WorldObservation) => void;
}

/**
 * The environment in which a scenario runs: a key-value cluster, its clients, and checkers that verify every
 * step. The stage's owner injects the faults.
 */
export interface Stage {
  readonly cluster: Pick<Cluster<Machine>, keyof Cluster<Machine>>;
  readonly clients: KvClients;
  /** The Raft groups other than the first, which is the one that `cluster` and `clients` belong to. */
  readonly otherGroups: readonly GroupUnderTest[];
  /** The random stream for the timeline's choices, such as the targets of faults. */
  readonly timelineRandom: Random;
  readonly nowMs: number;
  /** The first violation found. Checking stops after it. */
  readonly violation: Violation | null;
  schedule(delayMs: number, label: string, callback: () => void): void;
  /** Adds a line to the trace that is shown with a violation. */
  note(line: string): void;
  /** Runs the callback once the checkers have seen everything that happened before now. */
  notifyCheckers(notify: () => void): void;
  found(violation: Violation): void;
  /**
   * Runs until `atMs`, until `when` returns true, or until a violation is found. Calls `onSlice` periodically
   * in the meantime.
   */
  runUntil(atMs: number, when: () => boolean, onSlice: () => void): Promise<void>;
  /** Runs the checks that need the complete run, and returns the first violation, if any. */
  finish(): Violation | null | Promise<Violation | null>;
  readonly results: readonly CheckerResult[];
}

/** The replicas of one Raft group, as the availability and convergence checks see them. */
export interface ObservedReplicas extends Leaders, ClusterHealth, ConvergingCluster {
  readonly machineIds: readonly NodeId[];
  readonly leaderships: readonly Leadership[];
}

/** One replicated key-value map (a Raft group) with its clients. Most clusters have only one. */
export interface GroupUnderTest {
  /** The scenario, adjusted for this group. */
  readonly scenario: Scenario;
  readonly replicas: ObservedReplicas;
  readonly clients: KvClients;
  found(violation: Violation): void;
}

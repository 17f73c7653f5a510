import type { NodeId } from '../../src/raft/identity.ts';
import type { Violation } from '../checkers/checker.ts';
import type { Leaders } from '../checkers/liveness/leadership-bounds.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { KvClients } from '../workload/kv-clients.ts';
import type { ConvergingCluster } from './agreement.ts';
import type { Leadership } from './group-view.ts';
import type { ClusterHealth } from './healthy-quorum.ts';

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

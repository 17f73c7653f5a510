import type { NodeId } from '../../src/raft/identity.ts';
import type { Violation } from '../checkers/checker.ts';
import type { Leaders } from '../checkers/leadership-bounds.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { KvClients } from '../workload/kv-clients.ts';
import type { Soundness } from './able-quorum.ts';
import type { Agreeing } from './agreement.ts';
import type { Leadership } from './group-view.ts';

/** The replicas of one Raft group, as the availability and convergence checks see them. */
export interface JudgedReplicas extends Leaders, Soundness, Agreeing {
  readonly machineIds: readonly NodeId[];
  readonly leaderships: readonly Leadership[];
}

/** One replicated key-value map (a Raft group) with its clients. Most clusters have only one. */
export interface JudgedGroup {
  /** The scenario, adjusted for this group. */
  readonly scenario: Scenario;
  readonly replicas: JudgedReplicas;
  readonly clients: KvClients;
  found(violation: Violation): void;
}

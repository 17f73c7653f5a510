import type { RaftNode } from '../../../../src/node/raft-node.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { ExternalClient } from '../../workload/external-clients.ts';
import type { KvResult } from '../../workload/history.ts';
import type { KvCommand, KvQuery, KvStateMachine } from '../../workload/kv.ts';
import type { CheckedFeature } from '../expectations.ts';
import type { SimulatedRandom } from '../simulated/engine/random.ts';
import type { Driver, Stage } from '../stage.ts';

export interface ProcessFeature extends CheckedFeature {
  readonly name: string;
  /** Maps a phrase for each part that real processes cannot reproduce to whether the scenario uses that part. */
  notOnProcesses?(scenario: Scenario): Readonly<Record<string, boolean>>;
  /** Sets the feature up for one run on real processes. Returns undefined if the scenario does not use it. */
  runOnProcesses?(run: ProcessRun): ProcessDriver | undefined;
}

/** The parts of a run on real processes that a feature works with. */
export interface ProcessRun {
  readonly scenario: Scenario;
  readonly cluster: Stage['cluster'];
  readonly clock: Clock;
  readonly random: SimulatedRandom;
  readonly connect: (client: number) => ExternalClient;
  /** Adds a record to the run's log. `onRecord` gets it after the run. */
  readonly record: (record: unknown) => void;
  /** Calls the feature's `ReplicaExtension`. Rejects if its process dies, and returns null if that is down. */
  readonly callReplica: (machine: NodeId, argument: unknown) => Promise<void> | null;
}

export interface ProcessDriver extends Driver {
  /** The URL of a `ReplicaModule`. Each replica's process loads it, and none of the other features. */
  readonly replicaModule?: string;
  /** Called after the run with the feature's records from all processes, in the order of their times. */
  onRecord?(record: unknown, atMs: number): void;
}

export interface ReplicaModule {
  extendReplica(replica: {
    readonly scenario: Scenario;
    readonly nowMs: () => number;
    readonly record: (record: unknown) => void;
  }): ReplicaExtension;
}

/** The part of a feature that runs in a replica's process. */
export interface ReplicaExtension {
  readonly stateMachine?: KvStateMachine;
  call?(
    argument: unknown,
    node: RaftNode<KvCommand, KvResult, KvQuery, KvResult>,
    platform: { readonly clock: Clock; readonly random: SimulatedRandom },
  ): Promise<void>;
}

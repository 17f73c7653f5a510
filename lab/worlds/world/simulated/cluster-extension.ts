import type { NodeStatus } from '../../../../src/common/status/node-status.ts';
import type { AnyGroupOptions, RaftHostOptions } from '../../../../src/host/host-options.ts';
import type { Observation } from '../../../../src/node/base/observation.ts';
import type { StateMachine } from '../../../../src/node/base/state-machine.ts';
import type { RaftNode } from '../../../../src/node/raft-node.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { RaftOptions } from '../../../../src/raft/options.ts';
import type { Transport } from '../../../../src/transport/contract.ts';
import type { FeatureFault } from '../../../model/scenario/fault-traits.ts';
import type { FaultHandle, Targets } from '../../faults/active-fault.ts';
import type { Link, World } from '../../faults/world.ts';
import type { ClientTarget } from '../../workload/kv-target.ts';
import type { SimulatedProcess } from './engine/process.ts';
import type { Wiring } from './wiring.ts';

/** The hooks through which a feature changes the machines of a simulated cluster, and injects its own faults. */
export interface ClusterExtension<Command, Result, Query, Answer> {
  readonly subject?: Subject | undefined;
  /** Returns the leader of one of the feature's own groups. */
  leaderOf?(group: GroupId): NodeId | null;
  /** Replaces the default wiring. */
  readonly wiring?: Wiring;
  /** Additional Raft groups. If there are any, each process runs a `RaftHost` instead of a single `RaftNode`. */
  readonly groups?: readonly GroupOnMachines<Command, Result, Query, Answer>[];
  /** Whether the replicas must accept connections from external clients. */
  readonly servesClients?: boolean;
  /** Called before a process opens its node or host. May return further options for it. */
  onProcessStart?(starting: StartingProcess): Partial<RaftHostOptions> | undefined;
  /** Returns the options in which the replicas of this process differ from the rest of the cluster. */
  raftOptions?(process: SimulatedProcess): Partial<RaftOptions>;
  /** Called in a replica's process, just before a caller gets its node. */
  onCall?(machine: NodeId, group: GroupId, node: RaftNode<Command, Result, Query, Answer>): void;
  /** Called with every fault that belongs to a feature. Returns undefined for the faults of other features. */
  inject?(fault: FeatureFault, targets: Targets): FaultHandle | undefined;
  /** Called just before a partition cuts these links. */
  onCut?(links: readonly Link[]): void;
  /** Whether every Raft group that the feature runs outside `groups` has committed an entry. */
  hasCommitted?(): boolean;
  /** Returns the statuses of the running replicas of each such group. */
  statusesOfOwnGroups?(): NodeStatus[][];
  /** Copies what the feature stores on a machine outside its simulated disk. The returned function puts that copy back. */
  copyFiles?(machine: NodeId): (() => void) | undefined;
  /** Called when a `wipe` has erased the machine's Raft directory. */
  onWiped?(machine: NodeId): void;
  /**
   * Keeps faults from deleting the stored states of one of these machines, until the returned function is called.
   * Returns null if none has such states.
   */
  protectStates?(machines: readonly NodeId[]): (() => void) | null;
  /** Whether the feature has caused a replica to stop, or to fail to open. In the latter case its process restarts. */
  explainsStop?(machine: NodeId, error: unknown): boolean;
}

/** A system that the machines run in place of the key-value replicas. One of its Raft groups stands for the first group. */
export interface Subject extends Pick<World, 'changeMembership'> {
  /** Serves the scenario's clients. */
  readonly target: ClientTarget;
  /** Called with each new process, instead of `onProcessStart`. `observe` takes the events of that group's replica. */
  start(
    machine: NodeId,
    process: SimulatedProcess,
    observe: (observation: Observation) => void,
  ): SubjectProgram;
}

export interface SubjectProgram {
  /** Returns the replica, which may be administered but takes no commands of the key-value workload. */
  node(): RaftNode<unknown, unknown, unknown, unknown> | null;
  close(): Promise<void>;
}

export interface StartingProcess {
  readonly machine: NodeId;
  readonly process: SimulatedProcess;
  readonly transport: Transport;
  /** The function that returns the options of each group, whenever its replica is opened. */
  readonly groups: ReadonlyMap<GroupId, { readonly options: () => AnyGroupOptions }>;
}

/** An additional Raft group with a replica on every machine. */
export interface GroupOnMachines<Command, Result, Query, Answer> {
  readonly name: GroupId;
  /** Creates a new state machine each time the group's replica on a machine is opened. */
  readonly stateMachine: (
    machine: NodeId,
    process: SimulatedProcess,
  ) => StateMachine<Command, Result, Query, Answer>;
  readonly observe: (machine: NodeId, observation: Observation) => void;
  readonly hasCommitted: () => boolean;
  /** Whether the group was created after the start of the run. All its members then bootstrap it. */
  readonly isRecreated: () => boolean;
}

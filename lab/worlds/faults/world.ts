import type { NodeId } from '../../../src/raft/identity.ts';
import type { Metadata } from '../../../src/raft/membership/configuration.ts';
import type { FeatureFault } from '../../model/scenario/fault-traits.ts';
import type { DiskOperation, RotPlaces, RotTarget } from '../../model/scenario/scenario.ts';
import type { DurationRange } from '../../model/scenario/values/duration-range.ts';
import type { FaultHandle, Targets } from './active-fault.ts';
import type { Effects } from './effects.ts';

/** The effect of a network fault on a link. A null field leaves that property unchanged. */
export interface LinkDegradation {
  readonly latency: DurationRange | null;
  readonly lossPerMille: number | null;
  readonly duplicatePerMille: number | null;
  readonly bytesPerSecond?: number | null;
}

/** One direction of the link between two replicas. */
export interface Link {
  readonly from: NodeId;
  readonly to: NodeId;
}

/**
 * The operations that faults can perform on a cluster, whether it is simulated or runs on real processes.
 * Durations are in virtual time in the simulator, and in real time otherwise.
 */
export interface World {
  /** The voters of the current configuration, in the order of `machineIds`. */
  readonly replicas: readonly NodeId[];
  /** The learners of the current configuration, in the order of `machineIds`. */
  readonly learners: readonly NodeId[];
  /** The id of every machine, whether or not its replica is a member. */
  readonly machineIds: readonly NodeId[];
  /** The ids of a test's workers, which `machine`, `crash`, `close` and `keepDown` then accept too. */
  readonly workerIds?: readonly NodeId[];
  /** Whether the links are real TCP connections, on which no single message can be lost or duplicated. */
  readonly hasRealTcp?: boolean;
  /** Returns the running replica that leads in the highest term, or null if there is none. */
  leader(): NodeId | null;
  /** Returns the leader of a service's group. A world that runs no service lacks this method. */
  leaderOf?(group: string): NodeId | null;
  machine(id: NodeId): FaultableMachine;
  /**
   * Partitions these links until the returned function is called. A link stays down until all of its
   * partitions have healed.
   */
  cut(links: readonly Link[]): () => void;
  /** Alternately partitions and heals these links until the returned function is called. */
  flap(links: readonly Link[], period: DurationRange): () => void;
  /** Degrades these links until the returned function is called. If such faults overlap, the latest wins. */
  degrade(links: readonly Link[], degradation: LinkDegradation): () => void;
  /**
   * Simulates bit rot on a replica's disk: corrupts the durable data of the kind of file that `what` names,
   * at `places` locations or (with `'all'`) everywhere. The replica need not be running. Returns whether any data changed.
   */
  rotDisk(replica: NodeId, what: RotTarget, places: RotPlaces): boolean;
  /** Asks the leader, once, to transfer leadership to this replica. */
  transferLeadership(replica: NodeId): void;
  /**
   * Kills the replica's process. With `power`, the machine loses power too, so unsynced disk writes can be
   * lost.
   */
  crash(replica: NodeId, options: { readonly power: boolean }): void;
  /** Closes the replica gracefully, as for an upgrade. Its process exits once the replica has closed. */
  close(replica: NodeId): void;
  /**
   * Prevents the replica's process from starting until the returned function is called. The process then
   * starts, unless another fault keeps it down. If it is still closing, it starts after it has exited.
   */
  keepDown(replica: NodeId): () => void;
  /**
   * Kills the replica's process and erases its disk. With `joins`, the replica asks the existing members to
   * admit it at its next start, instead of bootstrapping a cluster.
   */
  wipe(replica: NodeId, options?: { readonly joins: boolean }): void;
  /**
   * Restarts the replicas with empty data directories, and leaves their stored states. The returned function gives each
   * its directory back, unless the others have begun to readmit it. Returns null, and does nothing, during another such
   * fault or if no member would have a trace of the cluster.
   */
  unmount?(on: readonly NodeId[]): (() => void) | null;
  /** Makes the replica listen on a new, unused address from its next start on. */
  move(replica: NodeId): void;
  /**
   * Makes the simulated operator request a membership change and retry until it completes or times out, and
   * then calls `onDone`. Only one change may be in progress at a time.
   */
  changeMembership(change: ResolvedChange, onDone: () => void): void;
  /** Injects the fault of a feature. A world without this method skips such faults. */
  injectFeatureFault?(fault: FeatureFault, targets: Targets): FaultHandle | undefined;
  /** Returns what faults did to a link. A world that cannot observe its links lacks this method. */
  effectsOn?(link: Link): Effects;
}

/**
 * A machine, with methods that inject the faults that are local to it: faults of its disk, state machine,
 * clocks and process.
 */
export interface FaultableMachine {
  readonly effects: Effects;
  /** Whether a process was alive on this machine at any time since `atMs`. A death at exactly `atMs` counts. */
  livedSince(atMs: number): boolean;
  /** Fails the next `times` reads, writes or syncs on the disk. The returned function cancels the remaining failures. */
  failDisk(operation: DiskOperation, times: number): () => void;
  /** Hangs all pending and new operations on the disk until the returned function is called. */
  hangDisk(): () => void;
  /**
   * Sets the latency of the disk until the returned function is called. If such faults overlap, the
   * latest wins.
   */
  slowDisk(latency: DurationRange): () => void;
  /** Leaves only `bytesLeft` bytes free on the disk until the returned function is called. */
  fillDisk(bytesLeft: number): () => void;
  /** Blocks every command in the state machine until the returned function is called. */
  hangStateMachine(): () => void;
  /**
   * Sets the time to apply each command until the returned function is called. If such faults overlap, the
   * latest wins.
   */
  slowStateMachine(latency: DurationRange): () => void;
  /**
   * Makes the state machine throw on the next `times` commands. Each throw stops the replica, which is then
   * restarted. The returned function cancels the remaining throws.
   */
  failStateMachine(times: number): () => void;
  /** Moves the machine's wall clock by `byMs + dateMs`, which may be negative. The monotonic clock follows `byMs`, as `splitJump` says. */
  jumpClock(byMs: number, dateMs: number): void;
  /**
   * Runs the machine's clocks fast or slow until the returned function is called. If such faults overlap, the
   * latest wins.
   */
  setClockRate(perMille: number): () => void;
  /**
   * Pauses the current process until the returned function is called. It resumes when all overlapping pauses
   * have ended.
   */
  pause(): () => void;
  /**
   * Suspends the machine, which stops its current process and its monotonic clock, until the returned
   * function is called. The wall clock then jumps ahead by the time spent suspended.
   */
  suspend(): () => void;
}

/** A membership change from a scenario, with every selector (such as `leader`) resolved to replica ids. */
export interface ResolvedChange {
  readonly add: readonly NodeId[];
  readonly addLearners: readonly NodeId[];
  readonly promote: readonly NodeId[];
  readonly demote: readonly NodeId[];
  readonly remove: readonly NodeId[];
  readonly replace: readonly { readonly id: NodeId; readonly by: NodeId }[];
  /** The members whose application metadata this membership change replaces, each with its new metadata. */
  readonly update?: readonly { readonly id: NodeId; readonly metadata: Metadata }[];
}

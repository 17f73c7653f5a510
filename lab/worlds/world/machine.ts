import type { Observation } from '../../../src/node/base/observation.ts';
import type { RaftNode } from '../../../src/node/raft-node.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { RotPlaces, RotTarget } from '../../model/scenario/scenario.ts';
import type { FaultableMachine } from '../faults/world.ts';
import type { SupervisedMachine } from './supervisor.ts';

/**
 * How a replica starts: it bootstraps a cluster with `members`, or asks `seeds` to admit it to an existing
 * one.
 */
export type StartupFlags = { readonly members: readonly NodeId[] } | { readonly seeds: readonly NodeId[] };

/** The methods of a replica that the lab calls to administer the cluster, as a human operator would. */
export type OperatedNode = Pick<
  RaftNode<unknown, unknown, unknown, unknown>,
  'changeMembership' | 'transferLeadership' | 'status'
>;

/**
 * One machine of a cluster, with the faults that can be injected into it. Its clock and disk outlive the
 * replica processes that run on it.
 */
export interface Machine extends SupervisedMachine, FaultableMachine {
  readonly id: NodeId;
  readonly address: string;
  /** The running replica. Null while the process is down or its storage is being opened. */
  readonly node: Pick<OperatedNode, 'status'> | null;
  /**
   * The running replica's incarnation (which changes when its storage is wiped) if the replica is healthy: no
   * fault is active on the machine, and its log is non-empty and undamaged. Null otherwise.
   */
  readonly healthyIncarnation: string | null;
  /** Whether a fault has ever made this machine's state machine throw. */
  readonly hasThrown: boolean;
  /** Whether the state machine applies commands without an injected delay or hang. */
  readonly appliesAtFullSpeed: boolean;
  /** Sets how the replica bootstraps or joins from its next start on. `flags` is evaluated at that start. */
  setStartupFlags(flags: () => StartupFlags): void;
  /** Makes the replica listen on a new address from its next start on. */
  move(): void;
  /** Kills the process, optionally with a power loss. Does nothing if the process is down. */
  crash(options: { readonly power: boolean }): void;
  /**
   * Erases the disk.
   *
   * @throws Error if the process is alive.
   */
  wipeDisk(): void;
  /**
   * Calls the replica over a connection that breaks if the process dies. Returns null if the connection is
   * refused, in which case the call had no effect.
   */
  call<T>(
    make: (node: Pick<OperatedNode, 'changeMembership' | 'transferLeadership'>) => Promise<T>,
  ): Promise<T> | null;

  /**
   * Causes bit rot in the kind of file that `what` names, at `places` locations or (with `'all'`) everywhere.
   * Returns the number of locations damaged.
   */
  rotDisk(what: RotTarget, places: RotPlaces): number;
}

/** Callbacks from a machine to the cluster that owns it. */
export interface MachineHooks {
  /**
   * Returns how the replica bootstraps or joins. Called at the first start; later starts reuse the result.
   */
  readonly flags: () => StartupFlags;
  readonly observe: (observation: Observation) => void;
  /**
   * Called when an injected fault prevented the replica from opening, so that its process must be restarted.
   */
  readonly onOpenFailed: () => void;
}

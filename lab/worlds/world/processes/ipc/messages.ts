import type { NodeStatus } from '../../../../../src/common/status/node-status.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { BootstrapMember } from '../../../../../src/raft/message.ts';
import type { DiskOperation, Scenario } from '../../../../model/scenario/scenario.ts';
import type { DurationRange } from '../../../../model/scenario/values/duration-range.ts';
import type { Effect } from '../../../faults/effects.ts';
import type { RecordedObservation } from '../recording/observation-record.ts';
import type { SerializedError } from './serialized-error.ts';

/** The settings with which one replica process is started. */
export interface ReplicaSetup {
  readonly id: NodeId;
  /** The directory of the compiled version of Kontiki that the replica runs. */
  readonly build: string;
  readonly scenario: Scenario;
  readonly flags:
    | { readonly bootstrap: { readonly members: readonly BootstrapMember[] } }
    | { readonly join: { readonly seeds: readonly BootstrapMember[] } };
  /** The address that the replica listens on and advertises. */
  readonly address: string;
  readonly routes: Routes;
  /** The seed and stream name for the process's random number generator. */
  readonly random: { readonly seed: number; readonly stream: string };
  /** The start of the run, on the monotonic clock that all processes on the host share. */
  readonly startedAtNs: bigint;
  readonly paths: {
    readonly storage: string;
    readonly record: string;
    readonly log: string;
    readonly clock: string;
    /**
     * The directory of the undo log, which is used to revert unsynced writes in a simulated power loss. Null
     * if the scenario has no power loss.
     */
    readonly undo: string | null;
  };
}

/** Maps each replica address to the proxy through which this machine reaches it. */
export type Routes = Readonly<Record<string, string>>;

/**
 * A disk or state machine fault, which is injected from inside a replica's process. A fault with a `times`
 * field ends after it has caused that many failures.
 */
export type ReplicaFault =
  | { readonly kind: 'failDisk'; readonly operation: DiskOperation; readonly times: number }
  | { readonly kind: 'hangDisk' | 'hangStateMachine' }
  | { readonly kind: 'slowDisk' | 'slowStateMachine'; readonly latency: DurationRange }
  | { readonly kind: 'fillDisk'; readonly capacityBytes: number }
  | { readonly kind: 'failStateMachine'; readonly times: number };

export type CalledMethod =
  | 'propose'
  | 'read'
  | 'openSession'
  | 'proposeInSession'
  | 'retryInSession'
  | 'changeMembership'
  | 'transferLeadership'
  | 'callFeature';

export interface FaultRequest {
  readonly id: number;
  readonly fault: ReplicaFault;
}

/** An IPC message from the test runner (the parent process) to a replica process. */
export type RunnerMessage =
  | { readonly kind: 'begin'; readonly setup: ReplicaSetup; readonly faults: readonly FaultRequest[] }
  | {
      readonly kind: 'call';
      readonly id: number;
      readonly method: CalledMethod;
      readonly args: readonly unknown[];
    }
  | ({ readonly kind: 'inject' } & FaultRequest)
  | { readonly kind: 'heal'; readonly id: number }
  /** Notifies the replica's process that a fault has made its machine's clock jump or change its rate. */
  | { readonly kind: 'clock-changed' }
  | { readonly kind: 'routes'; readonly routes: Routes }
  /** The run is over: the process must run its final checks and record any violation. */
  | { readonly kind: 'run-final-checks' }
  | { readonly kind: 'close' };

/** An IPC message from a replica process to the test runner (its parent process). */
export type ReplicaMessage =
  /** The replica's process has finished starting up, which took `cpuMs` of CPU time. */
  | { readonly kind: 'begun'; readonly cpuMs: number }
  | { readonly kind: 'opened'; readonly status: NodeStatus }
  | { readonly kind: 'refused'; readonly error: SerializedError }
  | { readonly kind: 'status'; readonly status: NodeStatus }
  | { readonly kind: 'seen'; readonly observation: RecordedObservation; readonly status: NodeStatus | null }
  | {
      readonly kind: 'answer';
      readonly id: number;
      readonly status: NodeStatus;
      readonly outcome: { readonly result: unknown } | { readonly error: SerializedError };
    }
  | { readonly kind: 'final-checks-done' }
  /** An injected disk fault made one operation fail. */
  | { readonly kind: 'fault-fired'; readonly id: number }
  /** A fault has affected an operation. */
  | { readonly kind: 'effect'; readonly effect: Effect }
  /**
   * The replica tried to dial an address that has no fault-injecting proxy. A direct connection would have
   * bypassed the injected partitions.
   */
  | { readonly kind: 'no-route'; readonly address: string };

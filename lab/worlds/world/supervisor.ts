import type { NodeId } from '../../../src/raft/identity.ts';
import { Holds } from './fault-effects/holds.ts';

/** A process that was asked to close and must exit by itself. */
export interface ClosingProcess {
  /** Whether to restart the process as soon as it has exited. */
  restartOnExit: boolean;
  begin(close: () => Promise<void>): void;
}

/** The methods of a machine that `Supervisor` uses to start and stop its replica's process. */
export interface SupervisedMachine {
  readonly running: boolean;
  readonly node: { status(): { readonly state: string } } | null;
  start(): void;
  /** Gracefully closes every replica that runs in the machine's process. */
  close(): Promise<void>;
  /**
   * Creates a watcher that calls `ended` with null when the replica's process exits after being asked to
   * close, or with the reason it is still alive after `withinMs`. Returns null if the process is down.
   */
  closing(withinMs: number, ended: (whyStillAlive: string | null) => void): ClosingProcess | null;
}

export interface SupervisorOptions {
  readonly machine: (id: NodeId) => SupervisedMachine;
  /** Whether the cluster may still need this replica, because a configuration in use lists it. */
  readonly mayBeNeeded: (id: NodeId) => boolean;
  /** Kills the machine's process. */
  readonly kill: (id: NodeId) => void;
  readonly schedule: (delayMs: number, label: string, callback: () => void) => void;
  /** The time limit for a replica to close. */
  readonly closesWithinMs: number;
  /**
   * Called with a message when a replica takes longer than `closesWithinMs` to close. Its process is then
   * killed.
   */
  readonly onCloseTimeout: (message: string) => void;
}

/** The delay before a failed process is restarted. */
const RESTART_DELAY_MS = 1_000;
/** How long a removed replica has to stop by itself before its process is killed. */
const REMOVED_STOP_TIMEOUT_MS = 5_000;
const POLL_INTERVAL_MS = 100;

/** Starts and stops the processes of a cluster, as systemd or Kubernetes would. */
export class Supervisor {
  readonly #options: SupervisorOptions;
  /** Replicas that were asked to close and whose process has not exited yet. */
  readonly #closing = new Map<NodeId, ClosingProcess>();
  /** For each machine, a reference count of the active faults that prevent its process from starting. */
  readonly #keptDown = new Map<NodeId, Holds>();
  /**
   * The replicas that a membership change has been asked to remove, and that have not been added again since.
   */
  readonly #leaving = new Set<NodeId>();

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  isClosing(id: NodeId): boolean {
    return this.#closing.has(id);
  }

  isLeaving(id: NodeId): boolean {
    return this.#leaving.has(id);
  }

  /** Records that the machine's process has ended, for any reason. */
  ended(id: NodeId): void {
    this.#closing.delete(id);
  }

  /**
   * Starts a replica, unless it was removed or a fault keeps it down. A replica that is closing starts after
   * it has exited.
   */
  start(id: NodeId): void {
    if (this.#keptDown.get(id)?.held === true) return;
    const closing = this.#closing.get(id);
    if (closing !== undefined) closing.restartOnExit = true;
    // A replica that is being removed is still started until its removal is committed, because committing the
    // removal may need it for a quorum.
    else if (!this.#leaving.has(id) || this.#options.mayBeNeeded(id)) this.#options.machine(id).start();
  }

  /** Kills the process of a replica that has stopped or failed to open, and restarts it after a delay. */
  killAndRestart(id: NodeId): void {
    this.#options.kill(id);
    this.#options.schedule(RESTART_DELAY_MS, `${id} starts again`, () => this.start(id));
  }

  keepDown(id: NodeId): () => void {
    const holds = this.#keptDown.getOrInsertComputed(id, () => new Holds(() => this.start(id)));
    return holds.take();
  }

  close(id: NodeId): void {
    // Ignore a request to close a replica that is already closing. Tracking it as a new close would hide the
    // outcome of the first one.
    if (this.#closing.has(id)) return;
    const { machine, kill, closesWithinMs, onCloseTimeout } = this.#options;
    const { node } = machine(id);
    const closing = machine(id).closing(closesWithinMs, (whyStillAlive) => {
      if (whyStillAlive !== null)
        onCloseTimeout(`${id} was asked to close ${closesWithinMs} ms ago, but ${whyStillAlive}`);
      kill(id);
      if (closing?.restartOnExit === true) this.start(id);
    });
    // A process that is still opening its storage has nothing to close, so it is simply killed.
    if (closing === null || node === null) kill(id);
    else {
      this.#closing.set(id, closing);
      closing.begin(() => machine(id).close());
    }
  }

  /**
   * Marks a replica as being removed from the cluster, so that it is not a violation if the replica stops.
   */
  markLeaving(id: NodeId): void {
    this.#leaving.add(id);
  }

  /**
   * Records that a replica is no longer being removed from the cluster, and returns whether it had been
   * marked for removal (by `markLeaving`).
   */
  unmarkLeaving(id: NodeId): boolean {
    return this.#leaving.delete(id);
  }

  /** Kills a removed replica's process once the replica has stopped by itself, or after a timeout. */
  stopRemoved(id: NodeId, remainingMs = REMOVED_STOP_TIMEOUT_MS): void {
    if (!this.#leaving.has(id)) return;
    const { machine, kill, schedule } = this.#options;
    const { node, running } = machine(id);
    if (!running) return;
    if (remainingMs <= 0 || node?.status().state === 'stopped') kill(id);
    else
      schedule(POLL_INTERVAL_MS, `${id} is leaving`, () =>
        this.stopRemoved(id, remainingMs - POLL_INTERVAL_MS),
      );
  }
}

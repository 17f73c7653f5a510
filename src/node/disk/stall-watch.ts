import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { Stalled } from '../../raft/event.ts';
import type { Index } from '../../raft/log/entry.ts';

export interface StallActions {
  /**
   * Called when the storage or the state machine has stopped making progress.
   *
   * @param forMs - The time since that component last finished anything or was given work, less the
   *   pauses of this process.
   */
  stalled(component: Stalled, forMs: number): void;
  resumed(component: Stalled): void;
}

export interface StallLimits {
  readonly storageStallMs: number;
  readonly applyStallMs: number;
}

/**
 * Detects a stall: the storage does not finish a write, or the state machine a command, within the time
 * limit. The stall ends by itself when they make progress. Nothing is retried or aborted because of it.
 */
export class StallWatch {
  readonly #storage: Watch;
  readonly #stateMachine: Watch;
  readonly #process: Watch;
  #pendingWrites = 0;

  /** @param appliedIndex - Returns the index of the last entry that the state machine finished. */
  constructor(clock: Clock, limits: StallLimits, appliedIndex: () => Index, actions: StallActions) {
    this.#storage = new Watch('storage', clock, limits.storageStallMs, actions);
    const either = combined(actions);
    this.#stateMachine = new Watch('state-machine', clock, limits.applyStallMs, either, appliedIndex);
    this.#process = new Watch('state-machine', clock, limits.applyStallMs, either);
  }

  writeBegun(): void {
    this.#pendingWrites += 1;
    if (this.#pendingWrites === 1) this.#storage.begin();
  }

  /** Records the end of the oldest pending write. Writes end in the order in which they began. */
  writeEnded(): void {
    this.#pendingWrites -= 1;
    this.#storage.end();
    if (this.#pendingWrites > 0) this.#storage.begin();
  }

  /** Records that the state machine has started applying commands asynchronously. */
  applyBegun(): void {
    this.#stateMachine.begin();
  }

  applyEnded(): void {
    this.#stateMachine.end();
  }

  /**
   * Records the progress of the process that runs the state machine's commands. It has a watch of its own, because the
   * replica also waits for it outside `apply`, and goes on applying the entries that do not need it.
   */
  processProgressed(isAwaited: boolean): void {
    this.#process.end();
    if (isAwaited) this.#process.begin();
  }

  /** Stops watching. Called when the storage is closed. */
  stop(): void {
    this.#storage.stop();
    this.#stateMachine.stop();
    this.#process.stop();
  }
}

/** Returns the actions for several watches of one component, which is stalled while any of them is. */
function combined(actions: StallActions): StallActions {
  let stalls = 0;
  return {
    stalled(component, forMs) {
      stalls += 1;
      if (stalls === 1) actions.stalled(component, forMs);
    },
    resumed(component) {
      stalls -= 1;
      if (stalls === 0) actions.resumed(component);
    },
  };
}

/** The number of checks within one time limit. A pause of this process counts for at most one interval between two. */
const CHECKS_PER_LIMIT = 4;

/** A watchdog for one activity that is expected to make progress. */
class Watch {
  readonly #component: Stalled;
  readonly #clock: Clock;
  readonly #limitMs: number;
  readonly #actions: StallActions;
  /** Returns a number that changes whenever the activity makes progress without ending. */
  readonly #progress: () => number;
  /**
   * The timer that checks for a stall. It is left running when the watched write or command ends, because the
   * next one usually starts soon and reuses it.
   */
  readonly #timer: Timer;
  /** The time at which the activity started or last made progress, or null if none is in progress. */
  #since: number | null = null;
  #lastProgress = 0;
  #isStalled = false;

  constructor(component: Stalled, clock: Clock, limitMs: number, actions: StallActions, progress = () => 0) {
    this.#timer = new Timer(clock);
    this.#component = component;
    this.#clock = clock;
    this.#limitMs = limitMs;
    this.#actions = actions;
    this.#progress = progress;
  }

  begin(): void {
    this.#since = this.#clock.now();
    this.#lastProgress = this.#progress();
    if (!this.#timer.isRunning) this.#arm(this.#limitMs);
  }

  end(): void {
    this.#since = null;
    this.#clearStall();
  }

  stop(): void {
    this.#since = null;
    this.#isStalled = false;
    this.#timer.stop();
  }

  #arm(leftMs: number): void {
    const delayMs = Math.min(leftMs, Math.ceil(this.#limitMs / CHECKS_PER_LIMIT));
    const dueAt = this.#clock.now() + delayMs;
    this.#timer.start(delayMs, () => {
      // A late timer shows that this process was paused or blocked, and the activity could not go on meanwhile.
      if (this.#since !== null) this.#since += Math.max(0, this.#clock.now() - Math.max(dueAt, this.#since));
      // Check at the end of the event-loop turn, so that I/O that completed while the process was paused is
      // handled first and not reported as a stall.
      this.#clock.endOfTurn(() => this.#check());
    });
  }

  #check(): void {
    if (this.#since === null) return;
    const now = this.#clock.now();
    const progress = this.#progress();
    if (progress !== this.#lastProgress) {
      this.#lastProgress = progress;
      this.#since = now;
      this.#clearStall();
    }
    const forMs = now - this.#since;
    if (forMs >= this.#limitMs && !this.#isStalled) {
      this.#isStalled = true;
      this.#actions.stalled(this.#component, forMs);
    }
    if (!this.#timer.isRunning) this.#arm(forMs < this.#limitMs ? this.#limitMs - forMs : this.#limitMs);
  }

  #clearStall(): void {
    if (!this.#isStalled) return;
    this.#isStalled = false;
    this.#actions.resumed(this.#component);
  }
}

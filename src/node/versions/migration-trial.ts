import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { MemberId, NodeId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Stamp } from '../../storage/library-format.ts';
import type { MigrationPlan } from '../base/migrations.ts';
import type { AppliedVersions } from './applied-versions.ts';
import type { TrialNotices } from './trial-notices.ts';

export interface TrialParts {
  readonly versions: AppliedVersions;
  readonly applier: { readonly isIdle: boolean; exclusively<T>(work: () => T | Promise<T>): Promise<T> };
  readonly reads: { answerReady(): void };
}

export interface TrialSettings {
  readonly id: number;
  readonly version: number;
  readonly plan: MigrationPlan | undefined;
  readonly stamp: Stamp | undefined;
  /** How long the followers wait for a leader that the trial keeps from sending heartbeats. */
  readonly waitMs: number;
  members(): readonly MemberId[];
  /** Whether the trial must not begin on the state as it is now. */
  isDeferred(): boolean;
  onEnded(outcome: TrialOutcome): void;
}

export interface TrialOutcome {
  /** What the migration threw, or null if it succeeded. */
  readonly failure: { readonly error: unknown } | null;
  readonly tookMs: number;
  /** The records with the content that the activation needs, if any. */
  readonly content: readonly Uint8Array[] | undefined;
}

/**
 * One trial of a migration on the leader's state. A migration that fails after its entry is committed stops every
 * replica, and cannot be refused, because a replica that replays it with corrected code would then diverge.
 *
 * The trial predicts that migration only if both see the same state. The leader therefore appends no command and no
 * time record while this object exists, and the trial begins once every entry from before is applied.
 */
export class MigrationTrial {
  readonly version: number;
  isRunning = false;
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #notices: TrialNotices;
  readonly #parts: TrialParts;
  readonly #settings: TrialSettings;
  readonly #pausedFrom: Index;
  readonly #createdAt: number;
  readonly #confirmed = new Set<NodeId>();
  #notified: readonly NodeId[] = [];
  readonly #noticeTimer: Timer;
  readonly #startTimer: Timer;
  #awaitsSlot = false;
  #hasEnded = false;

  constructor(
    state: RaftState,
    clock: Clock,
    notices: TrialNotices,
    parts: TrialParts,
    settings: TrialSettings,
  ) {
    this.#startTimer = new Timer(clock);
    this.#noticeTimer = new Timer(clock);
    this.version = settings.version;
    this.#state = state;
    this.#clock = clock;
    this.#notices = notices;
    this.#parts = parts;
    this.#settings = settings;
    this.#pausedFrom = state.log.lastIndex;
    this.#createdAt = clock.now();
    notices.onConfirmed = (from, trial) => {
      if (trial === settings.id) this.#confirmed.add(from);
      this.startIfReady();
    };
    this.#notify();
  }

  /** The trial starts from a timer, so that the messages of this event-loop turn leave before it blocks the event loop. */
  startIfReady(): void {
    if (this.#startTimer.isRunning || this.#awaitsSlot || !this.#isReady()) return;
    this.#startTimer.start(1, () => {
      if (this.#isReady()) this.#runInSlot();
    });
  }

  /** A trial that is running cannot be interrupted, but its outcome is ignored. */
  end(): void {
    this.#hasEnded = true;
    this.#noticeTimer.stop();
    this.#startTimer.stop();
    if (!this.isRunning) this.#parts.versions.slot?.leave();
    this.#notices.send(this.#settings.members(), this.#settings.id, 0);
  }

  #isReady(): boolean {
    const { appliedIndex, options } = this.#state;
    if (this.isRunning || this.#hasEnded || appliedIndex < this.#pausedFrom || !this.#parts.applier.isIdle)
      return false;
    if (this.#settings.isDeferred()) return false;
    const isOverdue = this.#clock.now() - this.#createdAt >= options.electionTimeoutMaxMs;
    return isOverdue || this.#notified.every((id) => this.#confirmed.has(id));
  }

  #notify(): void {
    const { id, waitMs } = this.#settings;
    this.#notified = this.#notices.send(this.#settings.members(), id, waitMs);
    this.#noticeTimer.start(this.#state.options.heartbeatIntervalMs, () => this.#notify());
    this.startIfReady();
  }

  #runInSlot(): void {
    const waiting = this.#parts.versions.slot?.take();
    this.#awaitsSlot = waiting !== undefined;
    if (!this.#awaitsSlot) this.#run();
    void waiting?.then(() => {
      this.#awaitsSlot = false;
      this.startIfReady();
    });
  }

  #run(): void {
    const { versions, applier, reads } = this.#parts;
    const { log, hardState } = this.#state;
    const { lastIndex } = log;
    const beganAt = this.#clock.now();
    const finish = (failure: TrialOutcome['failure'], content?: TrialOutcome['content']): void => {
      if (!this.#hasEnded) this.#settings.onEnded({ failure, content, tookMs: this.#clock.now() - beganAt });
      // An activation that was appended keeps the migration slot until it is applied.
      if (log.lastIndex === lastIndex) versions.slot?.leave();
      reads.answerReady();
    };
    this.isRunning = true;
    const isAlone = this.#settings.members().length === 1;
    versions.migrations?.limitTrials?.(isAlone ? Number.POSITIVE_INFINITY : this.#settings.waitMs);
    applier
      .exclusively(() =>
        versions.tryMigration(
          this.version,
          { index: lastIndex + 1, term: hardState.term },
          this.#settings.stamp,
          this.#settings.plan,
        ),
      )
      .then(
        (content) => finish(null, content),
        (error: unknown) => finish({ error }),
      );
  }
}

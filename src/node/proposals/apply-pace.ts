import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { RaftState } from '../../raft/state.ts';
import { CommitCost } from './commit-cost.ts';

/** The number of samples that are taken in one `electionTimeoutMaxMs`. */
const SAMPLES_PER_TIMEOUT = 10;

/** The view of the applier that the pace needs. */
export interface PacedApplier {
  readonly appliedIndex: Index;
  readonly persistent: object | null;
}

/** The entries that were applied between two samples. A sample is put off until there is at least one. */
interface Sample {
  readonly entries: number;
  readonly ms: number;
}

/**
 * Measures how fast the state machine applies entries, and so how long it needs to catch up with the log.
 *
 * It samples only while committed entries are waiting without a break, because the pace of an idle state
 * machine says nothing about its pace in a backlog. At first the faster of the last two samples counts, so
 * one long command or one pause of the process does not make a replica seem slow. Once the replica is behind,
 * commands are held and dropped by the estimate, so it becomes a steadier average over an election timeout. A
 * command that never ends gives no sample, and is left to `StallWatch`.
 */
export class ApplyPace {
  /** The estimated time for one entry. It is 0 until there are two samples. */
  msPerEntry = 0;
  /** The estimate at the last sample. Unlike `msPerEntry`, it does not fall while the state machine is idle. */
  measuredMsPerEntry = 0;
  /**
   * Whether the state machine has needed more than an election timeout to catch up, and has not nearly done
   * so since.
   */
  isBehind = false;
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #applier: PacedApplier;
  readonly #onSample: () => void;
  readonly #timer: Timer;
  /** The time since which committed entries have been waiting, or null if none is. */
  #busySince: number | null = null;
  #earlierBusyMs = 0;
  /** The start of the current sample, and the previous one of this backlog. */
  #sampleAt = 0;
  #sampleIndex: Index = 0;
  #last: Sample | null = null;
  /**
   * The number of entries that the average stands for, with older ones counting less. It is null before the
   * average begins.
   */
  #averagedEntries: number | null = null;
  /** Null unless the state machine is persistent. */
  readonly #commitCost: CommitCost | null;
  #batchAt = 0;
  #batchIndex: Index = 0;

  /** @param onSample - Called regularly while entries are waiting, and whenever `isBehind` has changed. */
  constructor(state: RaftState, clock: Clock, applier: PacedApplier, onSample: () => void) {
    this.#state = state;
    this.#clock = clock;
    this.#applier = applier;
    this.#onSample = onSample;
    this.#timer = new Timer(clock);
    this.#commitCost = applier.persistent === null ? null : new CommitCost();
  }

  /**
   * Returns whether the state machine is behind, and needs more than this many election timeouts to catch up.
   */
  isBehindBy(timeouts: number): boolean {
    const { commitIndex, options } = this.#state;
    const hasQueue = commitIndex - this.#applier.appliedIndex > this.entriesMin;
    return this.isBehind && hasQueue && this.msUntil(commitIndex) > timeouts * options.electionTimeoutMaxMs;
  }

  /**
   * The fewest entries that must wait for the state machine so that it keeps its pace: one in progress, and
   * the next batch.
   */
  get entriesMin(): number {
    return 1 + Math.min(this.#commitCost?.entriesMin ?? 1, this.#state.options.applyEntriesMax);
  }

  get appliedIndex(): Index {
    return this.#applier.appliedIndex;
  }

  /** The total time for which committed entries have been waiting for the state machine. */
  get busyMs(): number {
    return this.#earlierBusyMs + (this.#busySince === null ? 0 : this.#clock.now() - this.#busySince);
  }

  /** Returns the estimated time until the entry at `index` is applied. */
  msUntil(index: Index): number {
    return Math.max(0, index - this.#applier.appliedIndex) * this.msPerEntry;
  }

  /** Called when a batch of entries is passed to the state machine. */
  onBatchBegun(): void {
    if (this.#commitCost !== null)
      [this.#batchAt, this.#batchIndex] = [this.#clock.now(), this.#applier.appliedIndex];
    if (this.#busySince !== null) return;
    this.#busySince = this.#clock.now();
    this.#sampleAt = this.#busySince;
    this.#sampleIndex = this.#applier.appliedIndex;
    this.#last = null;
    this.#averagedEntries = null;
  }

  /** Called when a batch was not applied at once. Most are, and so need no timer. */
  onBatchPending(): void {
    this.#timer.startIfIdle(this.#sampleIntervalMs, () => this.#sample());
  }

  onBatchEnded(now: number): void {
    this.#commitCost?.onBatch(this.#applier.appliedIndex - this.#batchIndex, now - this.#batchAt);
    if (this.#state.commitIndex > this.#applier.appliedIndex) this.onBatchPending();
    else this.reset(now);
  }

  /** Called when no entry waits any more, because all are applied or a snapshot replaces them. */
  reset(now = this.#clock.now()): void {
    this.#earlierBusyMs += Math.max(0, now - (this.#busySince ?? now));
    this.#busySince = null;
    // The state machine could have done more. A member that holds commands back now admits twice as many.
    this.msPerEntry /= 2;
    if (!this.isBehind) return;
    this.isBehind = false;
    this.#onSample();
  }

  get #sampleIntervalMs(): number {
    return this.#state.options.electionTimeoutMaxMs / SAMPLES_PER_TIMEOUT;
  }

  #sample(): void {
    if (this.#busySince === null) return;
    const [now, { appliedIndex }] = [this.#clock.now(), this.#applier];
    const elapsedMs = now - this.#sampleAt;
    // The timer may have been started for an earlier backlog. A negative time means that the clock has jumped
    // back.
    if (appliedIndex > this.#sampleIndex && Math.abs(elapsedMs) >= this.#sampleIntervalMs / 2) {
      const sample = { entries: appliedIndex - this.#sampleIndex, ms: elapsedMs };
      if (this.#last !== null && sample.ms > 0) this.#estimate(sample, this.#last);
      this.#last = sample.ms > 0 ? sample : null;
      this.#sampleAt = now;
      this.#sampleIndex = appliedIndex;
    }
    this.onBatchPending();
    this.#onSample();
  }

  #estimate({ entries, ms }: Sample, last: Sample): void {
    const { commitIndex, options } = this.#state;
    const timeoutMs = options.electionTimeoutMaxMs;
    if (this.#averagedEntries === null) this.msPerEntry = Math.min(ms / entries, last.ms / last.entries);
    else {
      // A commit can divide a batch unevenly between two samples, so even a long sample keeps half of the
      // past.
      const earlier = this.#averagedEntries * Math.max(0.5, 1 - ms / timeoutMs);
      this.#averagedEntries = earlier + entries;
      // One long command can at most double the average.
      this.msPerEntry = Math.min(
        2 * this.msPerEntry,
        (earlier * this.msPerEntry + ms) / this.#averagedEntries,
      );
    }
    this.measuredMsPerEntry = this.msPerEntry;
    this.isBehind = this.msUntil(commitIndex) > timeoutMs / (this.isBehind ? 4 : 1);
    if (this.isBehind) this.#averagedEntries ??= entries;
  }
}

import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { RaftState } from '../../raft/state.ts';

/** The number of samples that are taken in one `electionTimeoutMaxMs`. */
const SAMPLES_PER_TIMEOUT = 10;

/**
 * Measures how fast the state machine applies entries, and so how long it needs to catch up with the log.
 *
 * It samples only while committed entries are waiting without a break, because the pace of an idle state machine says
 * nothing about its pace in a backlog. The faster of the last two samples counts, so one long command or one pause of the
 * process does not make a replica seem slow. A command that never ends gives no sample, and is left to `StallWatch`.
 */
export class ApplyPace {
  /** The estimated time for one entry. It is 0 until there are two samples. */
  msPerEntry = 0;
  /** Whether the state machine has needed more than an election timeout to catch up, and has not nearly done so since. */
  isBehind = false;
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #applier: { readonly appliedIndex: Index };
  readonly #onSample: () => void;
  readonly #timer: Timer;
  /** The time since which committed entries have been waiting, or null if none is. */
  #busySince: number | null = null;
  #earlierBusyMs = 0;
  /** The start of the current sample, and the result of the previous one. */
  #sampleAt = 0;
  #sampleIndex: Index = 0;
  #lastMsPerEntry = 0;

  /** @param onSample - Called regularly while entries are waiting, and whenever `isBehind` has changed. */
  constructor(
    state: RaftState,
    clock: Clock,
    applier: { readonly appliedIndex: Index },
    onSample: () => void,
  ) {
    this.#state = state;
    this.#clock = clock;
    this.#applier = applier;
    this.#onSample = onSample;
    this.#timer = new Timer(clock);
  }

  get sampleIntervalMs(): number {
    return this.#state.options.electionTimeoutMaxMs / SAMPLES_PER_TIMEOUT;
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
    if (this.#busySince !== null) return;
    this.#busySince = this.#clock.now();
    this.#sampleAt = this.#busySince;
    this.#sampleIndex = this.#applier.appliedIndex;
    this.#lastMsPerEntry = 0;
  }

  /** Called when a batch was not applied at once. Most are, and so need no timer. */
  onBatchPending(): void {
    this.#timer.startIfIdle(this.sampleIntervalMs, () => this.#sample());
  }

  onBatchEnded(now: number): void {
    if (this.#state.commitIndex > this.#applier.appliedIndex) this.onBatchPending();
    else this.reset(now);
  }

  /** Called when no entry waits any more, because all are applied or a snapshot replaces them. */
  reset(now = this.#clock.now()): void {
    this.#earlierBusyMs += Math.max(0, now - (this.#busySince ?? now));
    this.#busySince = null;
    // The state machine could have done more. A leader that holds commands back now admits twice as many.
    this.msPerEntry /= 2;
    if (!this.isBehind) return;
    this.isBehind = false;
    this.#onSample();
  }

  #sample(): void {
    if (this.#busySince === null) return;
    const [now, { appliedIndex }] = [this.#clock.now(), this.#applier];
    const elapsedMs = now - this.#sampleAt;
    // The timer may have been started for an earlier backlog. A negative time means that the clock has jumped back.
    if (appliedIndex > this.#sampleIndex && Math.abs(elapsedMs) >= this.sampleIntervalMs / 2) {
      const msPerEntry = Math.max(0, elapsedMs) / (appliedIndex - this.#sampleIndex);
      if (this.#lastMsPerEntry > 0) this.#estimate(Math.min(msPerEntry, this.#lastMsPerEntry));
      this.#lastMsPerEntry = msPerEntry;
      this.#sampleAt = now;
      this.#sampleIndex = appliedIndex;
    }
    this.onBatchPending();
    this.#onSample();
  }

  #estimate(msPerEntry: number): void {
    const { commitIndex, options } = this.#state;
    this.msPerEntry = msPerEntry;
    const limitMs = options.electionTimeoutMaxMs / (this.isBehind ? 4 : 1);
    this.isBehind = this.msUntil(commitIndex) > limitMs;
  }
}

import type { Term } from '../../raft/log/entry.ts';

/** The facts about the current leader's term that `LeaderTime` needs to timestamp session entries. */
export interface LeaderTerm {
  readonly term: Term;
  /**
   * True once the first entry of this term is applied locally. The session table then includes the timestamps
   * of all earlier leaders.
   */
  readonly termApplied: boolean;
}

/**
 * The leader's estimate of the session clock, which is replicated through timestamps in the log and by which
 * sessions expire. The estimate is the session table's time at the start of the leader's term plus the
 * monotonic time since the election. Time without a leader is not counted, so it never shortens a session's
 * life.
 *
 * The monotonic clock is not fully trusted. The time between two samples counts for at most `timeStepMaxMs`,
 * and for nothing if the clock ran backwards. The rest of a larger jump is discarded, not added to later
 * entries. A leader samples at least twice per `timeStepMaxMs`, so a correct clock loses no time.
 */
export class LeaderTime {
  #term: Term = 0;
  #sampledAt = 0;
  #elapsedMs = 0;
  #baseMs: number | null = null;

  /**
   * Returns the timestamp for a session entry proposed now. Until the leader has applied the entries of
   * earlier leaders, it returns the session table's current time, so that the clock by which sessions expire
   * does not advance.
   *
   * @param now - The current monotonic time.
   */
  estimate(
    now: number,
    { term, termApplied }: LeaderTerm,
    table: { readonly timeMs: number; readonly timeStepMaxMs: number },
  ): number {
    if (term !== this.#term) {
      this.#term = term;
      this.#sampledAt = now;
      this.#elapsedMs = 0;
      this.#baseMs = null;
    }
    const passedMs = now - this.#sampledAt;
    this.#sampledAt = now;
    if (passedMs > 0) this.#elapsedMs += Math.min(passedMs, table.timeStepMaxMs);
    if (this.#baseMs === null && termApplied) {
      this.#baseMs = table.timeMs;
      // Commands until now carry the old time, so a long wait must not count against their sessions. Half a step
      // is the usual lag of the log's time.
      this.#elapsedMs = Math.min(this.#elapsedMs, table.timeStepMaxMs / 2);
    }
    return this.#baseMs === null ? table.timeMs : Math.floor(this.#baseMs + this.#elapsedMs);
  }

  /** Sets the estimate back by time that will not be recorded in the log. */
  discard(ms: number): void {
    this.#elapsedMs -= ms;
  }
}

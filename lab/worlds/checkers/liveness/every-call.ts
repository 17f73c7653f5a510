/** Once the majority has served everything for this many election timeouts under its fittest leader, it has settled. */
const SETTLED_AFTER = 3;
/** The check ends when the majority has served everything for this many election timeouts. */
const PASSED_AFTER = 8;

export interface SettlingTimes {
  readonly settlesWithinMs: number;
  /** The maximum election timeout. */
  readonly electionTimeoutMs: number;
}

/**
 * The stricter form of `serves-while-it-can`, for one period in which the faults and the healthy majority stay the same.
 * Calls are made one after another. *Trouble* is a call that fails, or an election.
 *
 * Trouble is allowed for the settling time, which begins with the first trouble. It does not begin with the period, because a
 * slow or tight leader may serve well until the load has worn it down. No trouble is allowed once the majority has served
 * every kind of call for a while, under a leader that has no reason to hand over (docs/reference/leadership.md).
 */
export class EveryCallServed {
  readonly #times: SettlingTimes;
  #firstTroubleAtMs: number | null = null;
  #calmSinceMs: number;
  /** The rounds in which every call has succeeded since `#calmSinceMs`. */
  #rounds = 0;
  #isRoundCalm = true;
  #isSettled = false;

  constructor(times: SettlingTimes, nowMs: number) {
    this.#times = times;
    this.#calmSinceMs = nowMs;
  }

  /**
   * Returns a violation, or null if the trouble is allowed.
   *
   * @param atMs - When the failed call began, or when the election was won.
   */
  onTrouble(what: string, atMs: number, nowMs: number): string | null {
    if (this.#isSettled)
      return `${what}, although it had served every call under one leader since ${Math.round(this.#calmSinceMs)} ms`;
    this.#firstTroubleAtMs ??= atMs;
    [this.#calmSinceMs, this.#rounds, this.#isRoundCalm] = [nowMs, 0, false];
    const { settlesWithinMs } = this.#times;
    if (atMs <= this.#firstTroubleAtMs + settlesWithinMs) return null;
    return `${what}, although it had ${settlesWithinMs} ms to settle after the first failed call or election, at ${Math.round(this.#firstTroubleAtMs)} ms`;
  }

  /** Call it when each call has been made once more. Returns whether the period has passed the check. */
  onRoundEnded(nowMs: number, hasFittestLeader: boolean): boolean {
    if (this.#isRoundCalm) this.#rounds += 1;
    this.#isRoundCalm = true;
    const timeouts = (nowMs - this.#calmSinceMs) / this.#times.electionTimeoutMs;
    this.#isSettled ||= hasFittestLeader && this.#rounds >= 1 && timeouts >= SETTLED_AFTER;
    return this.#rounds >= 2 && timeouts >= PASSED_AFTER;
  }
}

import type { Caller } from '../../common/requests/caller.ts';
import type { Clock } from '../../platform/clock.ts';

// gate-rules.ts defines "fitted".

/** So many signals must have aborted their calls at the same age. Fitted. */
const ABORTS_MIN = 3;
/** Two ages count as the same if neither exceeds this multiple of the other. Fitted. */
const SAME_AGE_RATIO = 1.1;
/** For how long an age is remembered. A lasting overload then wastes two rounds of calls to learn it again. Fitted. */
const MEMORY_MS = 60_000;
const NO_AGE = { ageMs: 0, at: 0, aborts: 0 };

/**
 * Estimates the deadline of calls that have a signal and no timeout, as with `AbortSignal.timeout`. Under overload, each of
 * them would otherwise reach the log just before it is aborted, and be applied for no caller.
 *
 * The estimate is the greatest age that such a call has recently reached, provided that several were aborted at that age.
 * So a more patient caller raises or ends it, even while its call still waits. The estimate only guides admission, and
 * times out no call.
 */
export class SignalDeadlines {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #seen = new WeakSet<AbortSignal>();
  /** The watched calls that have not ended, oldest first. */
  readonly #waiting = new Set<{ readonly begunAt: number }>();
  #oldest = NO_AGE;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** The estimate, or infinity if there is none. */
  get timeoutMs(): number {
    return this.#isRecent && this.#oldest.aborts >= ABORTS_MIN && !this.#isOutlasted
      ? this.#oldest.ageMs
      : Number.POSITIVE_INFINITY;
  }

  /**
   * Lowers a new call's `timeoutMs` to the estimate. It rises again with the estimate, because the gate would otherwise drop
   * the first patient calls in favor of the later ones, which have no estimate.
   */
  estimate(call: { readonly timeoutMs: number }): void {
    const [ownMs, estimateMs] = [call.timeoutMs, this.timeoutMs];
    if (estimateMs >= ownMs) return;
    const get = (): number => Math.min(ownMs, Math.max(estimateMs, this.timeoutMs));
    Object.defineProperty(call, 'timeoutMs', { get });
  }

  /** Forgets the ages once the backlog has ended, because the next backlog can have other callers. */
  onGateOpen(): void {
    if (this.#waiting.size === 0) this.#oldest = NO_AGE;
  }

  /** Returns a caller that also records the call's end. Returns null for a shared signal, such as that of a shutdown. */
  watch(signal: AbortSignal, caller: Caller<unknown>): Caller<unknown> | null {
    if (this.#seen.has(signal)) return null;
    this.#seen.add(signal);
    const call = { begunAt: this.#clock.now() };
    this.#waiting.add(call);
    return {
      resolve: (value) => {
        this.#onEnded(call, false);
        caller.resolve(value);
      },
      reject: (error) => {
        this.#onEnded(call, signal.aborted);
        caller.reject(error);
      },
    };
  }

  get #isRecent(): boolean {
    return Math.abs(this.#clock.now() - this.#oldest.at) < MEMORY_MS;
  }

  /** Whether a call that still waits is older than the estimate. */
  get #isOutlasted(): boolean {
    const [first] = this.#waiting;
    return first !== undefined && this.#clock.now() - first.begunAt > SAME_AGE_RATIO * this.#oldest.ageMs;
  }

  #onEnded(call: { readonly begunAt: number }, isAborted: boolean): void {
    this.#waiting.delete(call);
    const at = this.#clock.now();
    const ageMs = at - call.begunAt;
    if (!this.#isRecent || ageMs > SAME_AGE_RATIO * this.#oldest.ageMs)
      this.#oldest = { ageMs, at, aborts: 0 };
    const oldest = this.#oldest;
    if (isAborted && SAME_AGE_RATIO * ageMs > oldest.ageMs)
      this.#oldest = { ageMs: Math.max(ageMs, oldest.ageMs), at, aborts: oldest.aborts + 1 };
  }
}

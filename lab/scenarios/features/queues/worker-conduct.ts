import type { Report, Round } from '../../../../src/definition/protocol/queues.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import { claimName, type Holder } from './holdings.ts';
import type { Verdicts } from './verdicts.ts';

/** The function has done its work, given up after an abort, thrown an error of its own, or thrown that of an unanswered call. */
export type Ending = 'done' | 'aborted' | 'failed' | 'unanswered';

interface Attempt {
  readonly beganAt: number;
  ending?: Ending;
  endedAt?: number;
  isReported?: true;
}

/** Timers round their delays to whole milliseconds. */
const ROUNDING_MS = 2;

/** Compares the rounds that one call of `work` sends with what its functions have done. All times are those of the worker's clock. */
export class WorkerConduct {
  readonly timeoutMs: number;
  readonly #verdicts: Verdicts;
  readonly #holder: Holder;
  readonly #clock: Clock;
  readonly #attempts = new Map<string, Attempt>();
  #graceEndsAt = Infinity;
  #unansweredAt = -Infinity;

  constructor(verdicts: Verdicts, holder: Holder, clock: Clock, timeoutMs: number) {
    this.timeoutMs = timeoutMs;
    this.#verdicts = verdicts;
    this.#holder = holder;
    this.#clock = clock;
  }

  get isClosing(): boolean {
    return this.#graceEndsAt !== Infinity;
  }

  onClosing(graceMs: number): void {
    this.#graceEndsAt = Math.min(this.#graceEndsAt, this.#clock.now() + graceMs);
  }

  onBegun(name: string): void {
    this.#verdicts.require('grace-given', !this.isClosing, () => `${name} began after its worker had closed`);
    this.#attempts.set(name, { beganAt: this.#clock.now() });
  }

  onEnded(name: string, ending: Ending): void {
    Object.assign(this.#attempts.get(name) as Attempt, { ending, endedAt: this.#clock.now() });
  }

  /** Called when the closing of the worker has aborted a signal. */
  onAbortedByClosing(name: string): void {
    const earlyMs = Math.round(this.#graceEndsAt - this.#clock.now());
    this.#verdicts.require(
      'grace-given',
      earlyMs <= ROUNDING_MS,
      () => `the signal of ${name} aborted ${earlyMs} ms before the end of the grace`,
    );
  }

  /** Called when an attempt continues, and its signal has not aborted. */
  onStillRunning(name: string): void {
    const lateMs = Math.round(this.#clock.now() - this.#graceEndsAt);
    this.#verdicts.require(
      'grace-given',
      lateMs <= ROUNDING_MS || !this.#holder.isAwake(),
      () => `the signal of ${name} has not aborted ${lateMs} ms after the end of the grace`,
    );
  }

  onRound([, , free, reports]: Round): void {
    const { name } = this.#holder;
    this.#verdicts.require(
      'grace-given',
      free === 0 || !this.isClosing,
      () => `the worker on ${name} asked for ${free} tasks after it had closed`,
    );
    for (const report of reports) this.#checkReport(report);
    // A worker whose thread has stood still cannot tell whether its tasks were the cause.
    if (reports.length > 0 || !this.#holder.hasNeverPaused()) return;
    for (const [claim, { endedAt = Infinity, isReported }] of this.#attempts)
      this.#verdicts.require(
        'attempts-counted',
        isReported === true || endedAt >= this.#clock.now(),
        () => `the worker on ${name} has not reported on ${claim}`,
      );
  }

  onRoundUnanswered(): void {
    this.#unansweredAt = this.#clock.now();
  }

  /** Only the first report on a claim is judged, because a later one may only end a stopped claim. */
  #checkReport([id, token, outcome]: Report): void {
    const name = claimName(id, token);
    const now = this.#clock.now();
    // A worker hands back the tasks that it has not begun.
    const attempt = this.#attempts.getOrInsert(name, { beganAt: now, ending: 'aborted', endedAt: now });
    if (attempt.isReported) return;
    attempt.isReported = true;
    const { beganAt, ending, endedAt = now } = attempt;
    const verdicts = this.#verdicts;
    verdicts.require(
      'tasks-kept',
      outcome !== true || ending === 'done',
      () => `the task ${id} is lost, because no attempt has done its work`,
    );
    if (endedAt - beganAt >= this.timeoutMs - ROUNDING_MS) return;
    verdicts.require(
      'claims-last',
      ending !== undefined,
      () => `${name} was given up while its function ran`,
    );
    if (ending === 'unanswered' && this.#unansweredAt <= beganAt) return;
    verdicts.require(
      'attempts-counted',
      (typeof outcome === 'string') === (ending === 'failed'),
      () =>
        `${name} ended as '${ending}', but was ${outcome === false ? 'handed back' : 'reported as a failure'}`,
    );
  }
}

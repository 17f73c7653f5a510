import { CheckedSignal } from '../../../common/leases/checked-signal.ts';
import type { HeldLease } from '../../../common/leases/held-lease.ts';
import type { Clock } from '../../../platform/clock.ts';
import { causeOf, messageOf } from '../../../platform/thrown-value.ts';
import { Timer } from '../../../platform/timer.ts';
import { claimOf, type TaskRow } from '../../declaration/task-row.ts';
import { fenced } from '../../protocol/leases.ts';
import { type Report, storedError } from '../../protocol/queues.ts';
import type { CallTarget, FencedCalls } from '../call-target.ts';
import { fencedCalls, markFenced } from '../leases/fenced-calls.ts';
import { mayBeOutage } from './pending-reports.ts';

/** One attempt at a task. Pass it to `bind`, and the calls are refused once the attempt is over. */
export interface Task<Payload = unknown> extends FencedCalls {
  /** The id is equal in all attempts. It serves as an idempotency key, unless a later task can have it too. */
  readonly id: string;
  readonly payload: Payload;
  readonly group: string | undefined;
  /** The number of this attempt, from 1 on. */
  readonly attempt: number;
  /** A fencing token. It is greater than that of every earlier attempt, also after a restore. */
  readonly token: number;
  /** Aborts before another worker can get the task, at the timeout, when the task is cancelled, and `graceMs` after the worker has begun to close. */
  readonly signal: AbortSignal;
}

export type TaskHandler = (task: Task) => unknown;

/** The settings and callbacks that all attempts of one worker share. */
export interface AttemptContext {
  readonly target: CallTarget;
  readonly queue: string;
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly handler: TaskHandler;
  /** Closes the worker if it works through a lease whose deadline has passed. */
  checkHolder(): void;
  /** Called once for each attempt. The report is null if the end of the lease must count. See `PendingReports.add` for the last parameter. */
  onEnded(attempt: Attempt, report: Report | null, excusedFrom?: number): void;
  onFailed(row: TaskRow, error: unknown): void;
}

/** The worker has closed, the task was stopped, the lease was lost, or the attempt has timed out. */
type Interruption = 'closed' | 'stopped' | 'lost' | 'late';

/** Runs the handler for one claim, and decides what the worker reports. */
export class Attempt {
  readonly id: string;
  readonly token: number;
  readonly lease: HeldLease;
  readonly #row: TaskRow;
  readonly #context: AttemptContext;
  readonly #timer: Timer;
  readonly #beganAt: number;
  /** Created when the handler first reads it, because a signal costs more than the rest of a task. */
  #checked: CheckedSignal | null = null;
  #interruption: { readonly kind: Interruption; readonly reason: unknown } | null = null;
  /** The calls through this task that are in progress, or that no handler has answered. */
  #unansweredCalls = 0;
  #isOver = false;

  constructor(row: TaskRow, lease: HeldLease, context: AttemptContext) {
    this.lease = lease;
    this.#row = row;
    this.id = row.id;
    this.token = claimOf(row)?.token as number;
    this.#context = context;
    this.#timer = new Timer(context.clock);
    this.#beganAt = context.clock.now();
  }

  /**
   * A handler that has taken its signal may return early because of it. So after an abort, its return is no success. Running such a
   * task again is allowed, whereas deleting an unfinished one would lose it. How the handler uses the signal cannot be observed,
   * because `AbortSignal.any` calls none of its methods.
   */
  async run(): Promise<void> {
    const { handler, timeoutMs } = this.#context;
    this.#timer.start(timeoutMs, () => this.#timeOut());
    try {
      await handler(this.#task());
      if (this.#interruption !== null && this.#checked !== null) this.#fail(this.#interruption.reason);
      else this.#end(true);
    } catch (error) {
      this.#fail(error);
    }
  }

  interrupt(kind: Interruption, reason: unknown): void {
    if (this.#interruption !== null) return;
    this.#interruption = { kind, reason };
    this.#checked?.abort(reason);
  }

  #task(): Task {
    const { id, payload, group, attempts } = this.#row;
    const { target, queue } = this.#context;
    const signal = (): AbortSignal => this.#signal();
    const refusal = (): Error | null => {
      this.#checkDeadlines();
      return this.#isOver || this.lease.hasEnded ? fenced('task', this.#interruption?.reason) : null;
    };
    const task = {
      id,
      payload,
      group,
      attempt: attempts,
      token: this.token,
      get signal() {
        return signal();
      },
    };
    const calls = fencedCalls(target, { task: [queue, id, this.token] }, refusal, (answer) =>
      this.#observe(answer),
    );
    return markFenced(Object.assign(task, calls), { kind: 'task', target });
  }

  async #observe(answer: Promise<unknown>): Promise<unknown> {
    this.#unansweredCalls += 1;
    try {
      const result = await answer;
      this.#unansweredCalls -= 1;
      return result;
    } catch (error) {
      if (!mayBeOutage(error)) this.#unansweredCalls -= 1;
      throw error;
    }
  }

  #signal(): AbortSignal {
    if (this.#checked === null) {
      this.#checked = new CheckedSignal(() => this.#checkDeadlines());
      if (this.#interruption !== null) this.#checked.abort(this.#interruption.reason);
    }
    return this.#checked.signal;
  }

  #checkDeadlines(): void {
    if (this.#isOver) return;
    this.lease.endIfLate();
    this.#context.checkHolder();
    if (this.#context.clock.now() >= this.#beganAt + this.#context.timeoutMs) this.#timeOut();
  }

  /** The attempt ends here even if its handler never does, so that a task that hangs frees its place. */
  #timeOut(): void {
    this.lease.endIfLate();
    const mayBeExcused = this.#unansweredCalls > 0 && !this.lease.wasBlocked;
    const message = `the attempt did not end within timeoutMs (${this.#context.timeoutMs} ms)`;
    const error = new DOMException(message, 'TimeoutError');
    // The listeners of the signal must find the attempt over.
    this.#context.onFailed(this.#row, error);
    this.#end(message, mayBeExcused ? this.#beganAt : undefined);
    this.interrupt('late', error);
  }

  /** An attempt counts only if its task may be to blame. Any task of a worker may have blocked the renewals of its lease. */
  #fail(error: unknown): void {
    if (this.#isOver) return;
    const kind = this.#interruption?.kind;
    if (kind !== undefined) this.#end(kind === 'lost' && this.lease.wasBlocked ? null : false);
    else {
      this.#context.onFailed(this.#row, error);
      this.#end(storedError(describeFailure(error)), mayBeOutage(error) ? this.#beganAt : undefined);
    }
  }

  #end(outcome: Report[2] | null, excusedFrom?: number): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#timer.stop();
    this.#context.onEnded(this, outcome === null ? null : [this.id, this.token, outcome], excusedFrom);
  }
}

/** The message of a failed `fetch` is only "fetch failed", and its cause says why. */
function describeFailure(error: unknown): string {
  const [message, cause] = [messageOf(error), causeOf(error)];
  const detail = cause === undefined ? '' : messageOf(cause);
  return message.includes(detail) ? message : `${message}: ${detail}`;
}

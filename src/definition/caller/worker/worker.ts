import { Closed, CommandFailed, CommandRefused, InvalidOptions } from '../../../common/errors.ts';
import type { HeldLease } from '../../../common/leases/held-lease.ts';
import { DEFAULT_TTL_MS } from '../../../common/leases/limits.ts';
import { backoffMs } from '../../../platform/backoff.ts';
import { bufferOf } from '../../../platform/bytes/buffer-of.ts';
import type { Clock } from '../../../platform/clock.ts';
import { onAbort } from '../../../platform/on-abort.ts';
import { isSystemClock } from '../../../platform/system/node-clock.ts';
import { processName } from '../../../platform/system/node-machine.ts';
import { isInstance, messageOf } from '../../../platform/thrown-value.ts';
import { sleep, Timer } from '../../../platform/timer.ts';
import { type DefinedCall, ORIGINAL_FORMAT } from '../../base/envelope.ts';
import type { TaskRow } from '../../declaration/task-row.ts';
import { fenced } from '../../protocol/leases.ts';
import {
  callNameOf,
  type NextDue,
  type Round,
  type RoundAnswer,
  TASKS_PER_ROUND,
  unansweredReport,
} from '../../protocol/queues.ts';
import { decodeTask } from '../../protocol/stored-task.ts';
import type { CallTarget } from '../call-target.ts';
import { DefinitionKeeper } from '../leases/definition-keeper.ts';
import { fenceOf } from '../leases/fenced-calls.ts';
import { QueryWatch } from '../watches/watch.ts';
import { Attempt, type AttemptContext, type TaskHandler } from './attempt.ts';
import { ClaimPace } from './claim-pace.ts';
import { PendingReports } from './pending-reports.ts';
import { WatchedStops } from './watched-stops.ts';
import type { WorkSettings } from './work-options.ts';

const RETRY = { fromMs: 50, toMs: 2000 };
/** The leader's clock can jump, so a worker that waits for a date compares the two again after this time. */
const DATE_CHECK_MS = 1000;
/** A worker that closes waits this long for its last round. Without a quorum, it would otherwise wait for the end of its lease. */
const LAST_ROUND_MS = 5000;
/** That time counts from the closing, so that it does not add to the grace. A task that ends later still gets this much. */
const LAST_REPORT_MS = 2000;
/** No repetition helps after a refusal for one of these reasons. */
const FATAL_REASONS: readonly unknown[] = ['not-allowed', 'not-trusted'];

/** One call of `work`. It holds one lease at a time, and has at most one round in flight, which both reports and claims. */
export class QueueWorker {
  readonly #keeper: DefinitionKeeper;
  readonly #clock: Clock;
  readonly #settings: WorkSettings;
  /** The signal of the lease through which `work` was called, if any. The worker closes when that lease ends. */
  readonly #holder: AbortSignal | undefined;
  readonly #name: string;
  readonly #context: AttemptContext;
  readonly #pace: ClaimPace;
  readonly #attempts = new Set<Attempt>();
  readonly #reports: PendingReports;
  readonly #stops: WatchedStops;
  readonly #closing = new AbortController();
  /** A task can be cancelled during the grace, so the watch lasts as long as that. */
  readonly #watching = new AbortController();
  #closedAt = 0;
  readonly #timer: Timer;
  readonly #graceTimer: Timer;
  readonly #lastRoundTimer: Timer;
  #lease: HeldLease | null = null;
  #resume: (() => void) | null = null;
  #failure: { readonly error: unknown } | null = null;

  constructor(target: CallTarget, handler: TaskHandler, settings: WorkSettings) {
    const { queue, timeoutMs } = settings;
    const fence = fenceOf(target);
    if (fence?.kind === 'task')
      throw new TypeError(
        `${queue}.work: expected a node, a client, the machine() of a service or a lease, but found a task`,
      );
    // The worker's own calls bypass the fence, so that it can hand back its tasks after the lease has ended.
    this.#keeper = DefinitionKeeper.of(fence?.target ?? target);
    this.#holder = fence?.signal;
    const { clock, random, runTask } = this.#keeper.home;
    this.#clock = clock;
    this.#settings = settings;
    this.#name = callNameOf(settings);
    this.#pace = new ClaimPace(clock, random);
    this.#reports = new PendingReports(clock);
    this.#stops = new WatchedStops(clock);
    this.#timer = new Timer(clock);
    this.#graceTimer = new Timer(clock);
    this.#lastRoundTimer = new Timer(clock);
    this.#context = {
      target,
      queue,
      clock,
      timeoutMs,
      handler: runTask === undefined ? handler : (task) => runTask(() => handler(task)),
      checkHolder: () => void this.#holder?.aborted,
      onEnded: (attempt, report, excusedFrom) => {
        this.#attempts.delete(attempt);
        if (attempt.lease.renewalError !== undefined) this.#reports.onOutage();
        if (report !== null) this.#reports.add(report, excusedFrom);
        this.#limitLastRound();
        this.#wake();
      },
      onFailed: ({ id, attempts }, err) =>
        this.#warn(
          'task',
          err,
          `attempt ${attempts} at the task ${JSON.stringify(id)} of the queue ${queue} has failed`,
        ),
    };
  }

  /** Resolves once the worker has closed, and its tasks have ended. */
  async run(): Promise<void> {
    const { signal, graceMs } = this.#settings;
    const ended = Promise.withResolvers<void>();
    const stop = (): Promise<void> => {
      this.#close(graceMs);
      return ended.promise;
    };
    if (signal?.aborted || this.#holder?.aborted) return;
    // Another process may already have what the holder's lease stood for, so its end allows no grace.
    const listening = [
      onAbort(signal, () => this.#close(graceMs)),
      onAbort(this.#holder, () => this.#close(0)),
    ];
    using _registration = this.#keeper.addWorker(stop);
    await Promise.all([this.#repeat(() => this.#watch()), this.#repeat(() => this.#serveOneLease())]);
    while (this.#attempts.size > 0) await this.#pause(Infinity);
    this.#lastRoundTimer.stop();
    for (const stopListening of listening) stopListening();
    ended.resolve();
    if (this.#failure !== null) throw this.#failure.error;
  }

  /** The worker claims no more at once. A second call can only end the grace early. */
  #close(graceMs: number): void {
    const wasClosing = this.#isClosing;
    if (!wasClosing) this.#closedAt = this.#clock.now();
    this.#closing.abort(new DOMException('the worker is closing', 'AbortError'));
    if (graceMs === 0) this.#endGrace();
    if (wasClosing) return;
    if (graceMs > 0) this.#graceTimer.start(graceMs, () => this.#endGrace());
    this.#limitLastRound();
    this.#wake();
  }

  #endGrace(): void {
    this.#graceTimer.stop();
    this.#watching.abort();
    for (const attempt of [...this.#attempts]) attempt.interrupt('closed', this.#closing.signal.reason);
  }

  #limitLastRound(): void {
    if (!this.#isClosing || this.#attempts.size > 0) return;
    this.#endGrace();
    const waitMs = Math.max(LAST_REPORT_MS, Math.ceil(this.#closedAt + LAST_ROUND_MS - this.#clock.now()));
    this.#lastRoundTimer.start(waitMs, () => this.#lease?.end('closed'));
  }

  get #isClosing(): boolean {
    return this.#closing.signal.aborted;
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    for (let failures = 0; !this.#isClosing; failures += 1) {
      const beganAt = this.#clock.now();
      await step().catch((error: unknown) => this.#isClosing || this.#onError(error));
      if (this.#clock.now() - beganAt > RETRY.toMs) failures = 0;
      await sleep(this.#clock, backoffMs(RETRY, failures, this.#keeper.home.random), this.#closing.signal);
    }
  }

  /** Without a watch, the worker takes a task for due, and so asks at intervals. */
  async #watch(): Promise<void> {
    const envelope = [ORIGINAL_FORMAT, this.#name, undefined] as unknown as DefinedCall;
    const { signal } = this.#watching;
    const call = { envelope, after: () => null };
    try {
      for await (const next of new QueryWatch(this.#keeper.target, this.#settings.queue, () => call, {
        signal,
      })) {
        this.#onWatched(next as NextDue);
      }
    } finally {
      this.#pace.onWatched([0, 0]);
      this.#wake();
    }
  }

  #onWatched(next: NextDue): void {
    const [, , stopped = []] = next ?? [];
    this.#pace.onWatched(next);
    this.#stops.update(stopped, this.#lease?.id);
    if (stopped.length > 0)
      for (const attempt of [...this.#attempts])
        if (this.#stops.has(attempt)) attempt.interrupt('stopped', fenced('task'));
    this.#wake();
  }

  /** The signals of a lease's tasks abort before the revocation, and before the expiry, so they do before any other claim. */
  async #serveOneLease(): Promise<void> {
    const { queue, concurrency, group = null, ttlMs = DEFAULT_TTL_MS } = this.#settings;
    // The log of a simulation must not depend on the machine that runs it.
    const worker = [isSystemClock(this.#clock) ? processName() : '', concurrency, group] as const;
    await using lease = await this.#keeper.grant(ttlMs, true, {
      queue,
      worker,
      signal: this.#closing.signal,
    });
    this.#lease = lease;
    onAbort(lease.signal, (reason) => {
      this.#reports.onOutage();
      this.#stops.update([], undefined);
      for (const attempt of [...this.#attempts])
        if (attempt.lease === lease) attempt.interrupt('lost', reason);
      this.#wake();
    });
    let round = 1;
    // The attempts of the former lease may take all places. Only a round shows that to an operator.
    if (this.#free === 0 && !this.#isClosing) await this.#runRound(lease, round++);
    while (await this.#awaitRound(lease)) await this.#runRound(lease, round++);
  }

  /** Resolves with false if the lease is of no further use. */
  async #awaitRound(lease: HeldLease): Promise<boolean> {
    for (lease.endIfLate(); !lease.hasEnded; lease.endIfLate()) {
      if (this.#hasReports()) return true;
      if (this.#isClosing && this.#attempts.size === 0) return false;
      const waitMs = this.#free === 0 ? Infinity : this.#pace.waitMs(this.#keeper.leaderDateMs);
      if (waitMs <= 0) return true;
      await this.#pause(
        Math.min(waitMs === Infinity ? waitMs : Math.min(waitMs, DATE_CHECK_MS), this.#stops.waitMs),
      );
    }
    return false;
  }

  #hasReports(): boolean {
    if (this.#reports.size > 0) return true;
    for (const { id, token } of this.#stops.takeStrays(this.#attempts)) this.#reports.add([id, token, false]);
    return this.#reports.size > 0;
  }

  get #free(): number {
    const free = this.#isClosing ? 0 : this.#settings.concurrency - this.#attempts.size;
    return Math.min(free, TASKS_PER_ROUND);
  }

  /** Repeats a round under its number until it has an answer. If the lease ends first, the next one hands back what the round has claimed. */
  async #runRound(lease: HeldLease, number: number): Promise<void> {
    const { signal } = lease;
    let mayHaveClaimed = false;
    for (let failures = 0, sizeMax = TASKS_PER_ROUND; !lease.hasEnded; failures += 1) {
      const reports = this.#reports.first(sizeMax);
      // One report and one claim can be too large together, although each fits into an entry.
      const freeMax = sizeMax === 1 ? 1 - reports.length : sizeMax;
      const free = Math.min(this.#free, freeMax);
      const round: Round = [lease.id, number, free, reports];
      const sentAt = this.#clock.now();
      mayHaveClaimed ||= free > 0;
      try {
        const [, taken, rows] = await this.#keeper.send<RoundAnswer>([ORIGINAL_FORMAT, this.#name, round], {
          signal,
        });
        const tookMs = this.#clock.now() - sentAt;
        this.#reports.onTaken(taken);
        this.#pace.onRound({ free, claimed: rows.length, reported: taken, tookMs });
        for (const row of rows) this.#start(decodeTask(bufferOf(row).toString('latin1')), lease);
        // The tasks that end at once join the next round.
        return await new Promise<void>((resolve) => this.#clock.endOfTurn(resolve));
      } catch (error) {
        if (isTooLarge(error)) sizeMax = 1;
        else this.#reports.onOutage();
        this.#onRoundFailed(error, lease);
        await sleep(this.#clock, backoffMs(RETRY, failures, this.#keeper.home.random), signal);
      }
    }
    if (mayHaveClaimed) this.#reports.add(unansweredReport(lease.id, number));
  }

  #onRoundFailed(error: unknown, lease: HeldLease): void {
    if (lease.hasEnded) return;
    if (isInstance(error, CommandRefused) && Object(error.details).reason === 'lease-lost')
      lease.end('not-found');
    else if (this.#onError(error)) lease.end('closed');
  }

  /** An earlier task of the same round can have closed the worker, or blocked the event loop for the rest of the lease. */
  #start(row: TaskRow, lease: HeldLease): void {
    lease.endIfLate();
    const attempt = new Attempt(row, lease, this.#context);
    if (lease.hasEnded || this.#isClosing || this.#stops.has(attempt))
      this.#reports.add([attempt.id, attempt.token, false]);
    else {
      this.#attempts.add(attempt);
      void attempt.run();
    }
  }

  /** Returns true if the error ends the worker. The closing of its node or client is an ordinary end. */
  #onError(error: unknown): boolean {
    const isClosed = isInstance(error, Closed);
    if (!isClosed && !isInstance(error, InvalidOptions) && !FATAL_REASONS.includes(Object(error).reason)) {
      this.#warn('call', error, `a worker of the queue ${this.#settings.queue} tries again after an error`);
      return false;
    }
    if (!isClosed || error.reason !== 'closed') this.#failure ??= { error };
    this.#close(0);
    return true;
  }

  #warn(kind: string, err: unknown, message: string): void {
    const { queue } = this.#settings;
    this.#keeper.connection.problems.write(`${kind} ${queue}`, 'warn', () => [
      { queue, err },
      `${message}: ${messageOf(err)}`,
    ]);
  }

  /** Waits for `#wake`, or for the delay. It resumes at the end of the turn, so that tasks that end together share a round. */
  #pause(delayMs: number): Promise<void> {
    if (delayMs !== Infinity) this.#timer.start(Math.max(0, Math.ceil(delayMs)), () => this.#wake());
    return new Promise((resolve) => {
      this.#resume = resolve;
    });
  }

  #wake(): void {
    this.#timer.stop();
    if (this.#resume !== null) this.#clock.endOfTurn(this.#resume);
    this.#resume = null;
  }
}

function isTooLarge(error: unknown): boolean {
  const { reason } = Object(error);
  return reason === 'too-large' || (isInstance(error, CommandFailed) && reason === 'handler-failed');
}

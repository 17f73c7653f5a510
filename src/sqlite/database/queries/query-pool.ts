import { dirname } from 'node:path';
import type { QueryContext } from '../../../node/base/state-machine.ts';
import type { Clock } from '../../../platform/clock.ts';
import { pinnedPath } from '../../../platform/files/pinned-directories.ts';
import type { Child, ChildExit, Spawn, WorkLimits } from '../../../platform/processes.ts';
import { Timer } from '../../../platform/timer.ts';
import type { EachAnswer, Failure } from '../protocol/protocol.ts';
import { refusal, refusalAfter } from '../protocol/refusals.ts';
import type { PoolReply, PoolRequest, Read } from './messages.ts';

export interface PoolSettings {
  readonly driver: string;
  readonly path: string;
  readonly processesMax: number;
  readonly limits: WorkLimits;
  /** Each process gets the value that this returns at its start. */
  readonly resultWeightMax?: () => number | undefined;
  readonly clock: Clock;
  readonly spawn: Spawn;
  /** Returns why a new process would not find the database that the writer has open, or null. */
  readonly whyUnopenable?: () => string | null;
}

/** One read, or a group of reads that their client expects to be quick. */
interface Job {
  readonly reads: readonly Read[];
  readonly isUrgent: boolean;
  readonly context: QueryContext | undefined;
  /** Only the first call counts. */
  settle(answer: EachAnswer): void;
}

interface Process {
  readonly child: Child;
  isReady: boolean;
  job: Job | null;
  /** When it got its job, or finished its last one. */
  changedAt: number;
  /** How many reviews have found it with its current job. */
  reviews: number;
  /** The running time of the jobs that it has finished since the last review. */
  busyMs: number;
  /** Present once the process has been asked to accept a direct connection. */
  onAddress?: (address: string | null) => void;
}

export const QUERY_MODULE = 'dist/src/sqlite/database/query-process.js';
const REVIEW_MS = 50;
/** A process counts as saturated if it spends this share of its time in queries. */
const SATURATED_SHARE = 0.75;
const SATURATED_REVIEWS = 4;
/** A group that was given back may still run for this long, because its process may only have lacked a processor. */
const GROUP_MS_MAX = 500;
/** A process takes about 60 MB, and a host can have many databases. */
const IDLE_MS = 60_000;
const STOPPED = refusal('INTERRUPT', 'the database is being closed or replaced');
const UNANSWERED: EachAnswer = { answers: [], slow: [] };

/**
 * Runs queries in child processes, one job at a time in each. No driver can interrupt a statement, and an endless one in
 * a worker thread would keep the process from exiting, so a query is stopped by killing its process.
 *
 * A timer and an abort listener would cost a quick query more than its SQL does. Instead the pool *reviews* its jobs at
 * intervals while it is in use. A review enforces the limits, and adds a process if the present ones cannot keep up.
 */
export class QueryPool {
  readonly #settings: PoolSettings;
  readonly #reviewTimer: Timer;
  readonly #idleTimer: Timer;
  readonly #exits = new Set<Promise<unknown>>();
  #processes: readonly Process[] = [];
  #waiting: Job[] = [];
  #reviewedAt = 0;
  /** By how many the recent reviews that found every process saturated outnumber the others. */
  #saturatedReviews = 0;
  #isStopped = false;
  /** Set while new queries wait for a checkpoint. */
  #onEmpty: (() => void) | null = null;

  constructor(settings: PoolSettings) {
    this.#settings = settings;
    this.#reviewTimer = new Timer(settings.clock);
    this.#idleTimer = new Timer(settings.clock);
  }

  /** An urgent job goes first, and may use one process more, because all writes wait for its transaction. */
  run(reads: readonly Read[], isUrgent: boolean, context: QueryContext | undefined): Promise<EachAnswer> {
    return new Promise((settle) => {
      const job = { reads, isUrgent, context, settle };
      if (this.#isStopped) return fail(job, STOPPED);
      if (isUrgent) this.#waiting.unshift(job);
      else this.#waiting.push(job);
      this.#dispatch();
      this.#reviewTimer.startIfIdle(REVIEW_MS, this.#review);
    });
  }

  /** Resolves with the address at which an idle process accepts a direct connection, or with null if there is none. */
  acceptDirect(): Promise<string | null> {
    const idle = this.#processes.findLast(isIdle);
    if (idle === undefined) return Promise.resolve(null);
    return new Promise((resolve) => {
      idle.onAddress?.(null);
      idle.onAddress = resolve;
      idle.child.send(['direct'] satisfies PoolRequest);
    });
  }

  /** Fails all queries until `resume`, and resolves once no process has the database open. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#reviewTimer.stop();
    this.#idleTimer.stop();
    this.#failWaiting(STOPPED);
    for (const each of this.#processes) this.#end(each, STOPPED);
    await Promise.all(this.#exits);
  }

  resume(): void {
    this.#isStopped = false;
  }

  /** Holds new queries back, and runs `work` once the running ones have ended. Does nothing during an earlier call. */
  async makeWayFor(work: () => Promise<unknown>): Promise<void> {
    if (this.#onEmpty !== null) return;
    await new Promise<void>((resolve) => {
      this.#onEmpty = resolve;
      this.#dispatch();
    });
    await Promise.allSettled([this.#isStopped || work()]);
    this.#onEmpty = null;
    this.#dispatch();
  }

  #dispatch(): void {
    if (this.#processes.every(({ job }) => job === null)) this.#onEmpty?.();
    while (this.#mayRunNext) {
      const idle = this.#processes.find(isIdle);
      if (idle === undefined) {
        if (this.#processes.every(isStuck)) this.#start();
        return;
      }
      const job = this.#waiting.shift() as Job;
      idle.child.send(['run', job.reads] satisfies PoolRequest);
      this.#assign(idle, job);
    }
  }

  /** Whether a job is waiting for nothing but a process. */
  get #mayRunNext(): boolean {
    const [next] = this.#waiting;
    if (next === undefined || next.isUrgent) return next !== undefined;
    const running = this.#processes.filter(({ job }) => job?.isUrgent === false);
    return this.#onEmpty === null && running.length < this.#settings.processesMax;
  }

  #assign(process: Process, job: Job | null): void {
    process.job = job;
    process.changedAt = this.#settings.clock.now();
    process.reviews = 0;
  }

  readonly #review = (): void => {
    const now = this.#settings.clock.now();
    this.#waiting = this.#waiting.filter((job) => {
      if (isAborted(job)) fail(job, STOPPED);
      return !isAborted(job);
    });
    for (const each of this.#processes) this.#enforceLimits(each, now - each.changedAt);
    this.#growIfSaturated(now - this.#reviewedAt);
    this.#reviewedAt = now;
    this.#dispatch();
    if (this.#waiting.length > 0 || this.#processes.some(({ job }) => job !== null))
      this.#reviewTimer.start(REVIEW_MS, this.#review);
    else if (this.#processes.length > 0) this.#idleTimer.start(IDLE_MS, this.#review);
  };

  #enforceLimits(process: Process, elapsedMs: number): void {
    const { job } = process;
    const { limits } = this.#settings;
    if (job === null) {
      if (process.isReady && elapsedMs >= IDLE_MS) this.#end(process, STOPPED);
      return;
    }
    process.reviews += 1;
    // One of the group's queries is slow. The client sends each again alone, so that the others need not wait for it.
    if (isGroup(job) && isStuck(process)) job.settle(UNANSWERED);
    // The time is counted in reviews, so that a pause of the machine is not held against the query.
    const ranMs = (process.reviews - 1) * REVIEW_MS;
    if (isAborted(job)) this.#end(process, STOPPED);
    else if (ranMs >= (isGroup(job) ? GROUP_MS_MAX : limits.timeMs))
      this.#end(process, refusalAfter({ cause: '', exceeded: 'timeMs' }, 'query', limits));
  }

  /** A queue alone is no reason for another process, because quick queries spend most of their time on the way. */
  #growIfSaturated(elapsedMs: number): void {
    const isSaturated = (each: Process): boolean =>
      isStuck(each) || each.busyMs >= SATURATED_SHARE * elapsedMs;
    if (!this.#mayRunNext) this.#saturatedReviews = 0;
    else
      this.#saturatedReviews = Math.max(
        0,
        this.#saturatedReviews + (this.#processes.every(isSaturated) ? 1 : -1),
      );
    for (const each of this.#processes) each.busyMs = 0;
    if (this.#saturatedReviews >= SATURATED_REVIEWS) this.#start();
  }

  #start(): void {
    const { driver, limits, processesMax, spawn } = this.#settings;
    const path = pinnedPath(this.#settings.path);
    this.#saturatedReviews = 0;
    if (this.#processes.length > processesMax) return;
    const obstacle = this.#settings.whyUnopenable?.();
    if (obstacle) {
      this.#failWaiting(refusal('INTERRUPT', obstacle));
      return;
    }
    const exit = new Promise<void>((resolve) => {
      const child = spawn(
        { module: QUERY_MODULE, directory: dirname(path) },
        {
          onMessage: (reply: PoolReply) => this.#onReply(started, reply),
          onExit: (how) => {
            this.#exits.delete(exit);
            this.#onExit(started, how);
            resolve();
          },
        },
      );
      const started: Process = { child, isReady: false, job: null, changedAt: 0, reviews: 0, busyMs: 0 };
      this.#processes = [...this.#processes, started];
      const resultWeightMax = this.#settings.resultWeightMax?.();
      child.send(['start', driver, path, { ...limits, resultWeightMax }] satisfies PoolRequest);
    });
    this.#exits.add(exit);
  }

  #onReply(process: Process, reply: PoolReply): void {
    if (!this.#processes.includes(process)) return;
    if (reply[0] === 'direct') {
      process.onAddress?.(reply[1]);
      return;
    }
    if (reply[0] === 'run') {
      const [, answers, slow, busyMs] = reply;
      process.job?.settle({ answers, slow });
      process.busyMs += busyMs;
    }
    process.isReady = true;
    this.#assign(process, null);
    this.#dispatch();
  }

  #onExit(process: Process, exit: ChildExit): void {
    if (!this.#processes.includes(process)) return;
    const { clock, limits } = this.#settings;
    const { job } = process;
    // Another process would fail to start in the same way.
    if (!process.isReady)
      this.#failWaiting(refusal('INTERRUPT', `a query process could not start (${exit.cause})`));
    // A direct read may have ended the process before the job began.
    const mayBeBlameless = process.onAddress !== undefined && clock.now() - process.changedAt < limits.timeMs;
    if (job !== null && !isGroup(job) && mayBeBlameless) {
      this.#waiting.unshift(job);
      process.job = null;
    }
    this.#end(process, refusalAfter(exit, 'query', limits));
  }

  #end(ended: Process, failure: Failure): void {
    if (!this.#processes.includes(ended)) return;
    this.#processes = this.#processes.filter((each) => each !== ended);
    ended.child.kill();
    ended.onAddress?.(null);
    if (ended.job !== null) fail(ended.job, failure);
    this.#dispatch();
  }

  #failWaiting(failure: Failure): void {
    for (const job of this.#waiting.splice(0)) fail(job, failure);
  }
}

const isIdle = ({ isReady, job }: Process): boolean => isReady && job === null;
const isGroup = ({ reads }: Job): boolean => reads.length !== 1;
const isAborted = ({ context }: Job): boolean => context?.signal.aborted === true;
/** After a stall of this thread, one review can find a job whose reply is already waiting. Two cannot. */
const isStuck = ({ reviews }: Process): boolean => reviews >= 2;

/** Fails a single query. A group is left unanswered, because any of its queries may have caused the failure. */
function fail(job: Job, failure: Failure): void {
  job.settle(isGroup(job) ? UNANSWERED : { answers: [failure], slow: [0] });
}

import { dirname } from 'node:path';
import type { Clock } from '../../platform/clock.ts';
import { onAbort } from '../../platform/on-abort.ts';
import type { Child, ChildExit, Spawn, WorkLimits } from '../../platform/processes.ts';
import { Timer } from '../../platform/timer.ts';
import type { QueryStart } from './answer-queries.ts';
import type { Answer, Failure, WireStatement } from './protocol.ts';
import { refusal, refusalAfter } from './refusals.ts';

export interface PoolSettings {
  readonly driver: string;
  readonly path: string;
  readonly processesMax: number;
  readonly limits: WorkLimits;
  readonly clock: Clock;
  readonly spawn: Spawn;
}

interface Job {
  readonly statements: readonly WireStatement[];
  readonly isUrgent: boolean;
  settle(answer: Answer): void;
}

interface Process {
  readonly child: Child;
  /** Limits the running query, or the time without one. */
  readonly timer: Timer;
  isReady: boolean;
  job: Job | null;
}

export const QUERY_MODULE = 'dist/src/sqlite/database/query-process.js';
/** A process takes about 50 MB, and a host can have many databases. */
const IDLE_MS = 60_000;
const STOPPED = refusal('INTERRUPT', 'the database is being closed or replaced');

/**
 * Runs queries in child processes, one at a time in each. No driver can interrupt a statement, and an endless one in
 * a worker thread would keep the process from exiting, so a query is stopped by killing its process.
 */
export class QueryPool {
  readonly #settings: PoolSettings;
  readonly #processes = new Set<Process>();
  #waiting = new Set<Job>();
  readonly #exits = new Set<Promise<unknown>>();
  #isStopped = false;
  /** Set while new queries wait for a checkpoint. */
  #onDrained: (() => void) | null = null;

  constructor(settings: PoolSettings) {
    this.#settings = settings;
  }

  /** An urgent query goes first, and may use one process more, because all writes wait for its transaction. */
  run(
    statements: readonly WireStatement[],
    isUrgent: boolean,
    signal: AbortSignal | undefined,
  ): Promise<Answer> {
    if (this.#isStopped || signal?.aborted) return Promise.resolve(STOPPED);
    return new Promise((resolve) => {
      const job: Job = {
        statements,
        isUrgent,
        settle(answer) {
          stopListening();
          resolve(answer);
        },
      };
      this.#waiting = isUrgent ? new Set([job, ...this.#waiting]) : this.#waiting.add(job);
      const stopListening = onAbort(signal, () => {
        this.#waiting.delete(job);
        for (const each of this.#processes) if (each.job === job) this.#end(each, STOPPED);
      });
      this.#dispatch();
    });
  }

  /** Fails all queries until `resume`, and resolves once no process has the database open. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#failWaiting(STOPPED);
    for (const each of this.#processes) this.#end(each, STOPPED);
    await Promise.all(this.#exits);
  }

  resume(): void {
    this.#isStopped = false;
  }

  /** Holds new queries back, and runs `work` once the running ones have ended. Does nothing during an earlier call. */
  async makeWayFor(work: () => Promise<unknown>): Promise<void> {
    if (this.#onDrained !== null) return;
    await new Promise<void>((resolve) => {
      this.#onDrained = resolve;
      this.#dispatch();
    });
    await Promise.allSettled([this.#isStopped || work()]);
    this.#onDrained = null;
    this.#dispatch();
  }

  #dispatch(): void {
    const { processesMax } = this.#settings;
    const processes = [...this.#processes];
    if (processes.every(({ job }) => job === null)) this.#onDrained?.();
    const ordinaryMax = this.#onDrained === null ? processesMax : 0;
    for (const job of this.#waiting) {
      if (!job.isUrgent && processes.filter((each) => each.job?.isUrgent === false).length >= ordinaryMax)
        return;
      const idle = processes.find((each) => each.isReady && each.job === null);
      if (idle === undefined) {
        if (processes.length <= processesMax && processes.every((each) => each.isReady)) this.#start();
        return;
      }
      this.#assign(job, idle);
    }
  }

  #assign(job: Job, idle: Process): void {
    const { limits } = this.#settings;
    this.#waiting.delete(job);
    idle.job = job;
    idle.timer.start(limits.timeMs, () =>
      this.#end(idle, refusalAfter({ cause: '', exceeded: 'timeMs' }, 'query', limits)),
    );
    idle.child.send(job.statements);
  }

  #start(): void {
    const { driver, path, limits, clock, spawn } = this.#settings;
    const exit = new Promise<void>((resolve) => {
      const child = spawn(
        { module: QUERY_MODULE, directory: dirname(path) },
        {
          onMessage: ([answer]: [Answer]) => this.#onAnswer(started, answer),
          onExit: (how) => {
            this.#exits.delete(exit);
            this.#onExit(started, how);
            resolve();
          },
        },
      );
      const started: Process = { child, timer: new Timer(clock), isReady: false, job: null };
      this.#processes.add(started);
      child.send([driver, path, limits] satisfies QueryStart);
    });
    this.#exits.add(exit);
  }

  #onAnswer(process: Process, answer: Answer): void {
    if (!this.#processes.has(process)) return;
    process.job?.settle(answer);
    process.job = null;
    process.isReady = true;
    process.timer.start(IDLE_MS, () => this.#end(process, STOPPED));
    this.#dispatch();
  }

  #onExit(process: Process, exit: ChildExit): void {
    // Another process would fail to start in the same way.
    if (!process.isReady && this.#processes.has(process))
      this.#failWaiting(refusal('INTERRUPT', `a query process could not start (${exit.cause})`));
    this.#end(process, refusalAfter(exit, 'query', this.#settings.limits));
  }

  #end(ended: Process, failure: Failure): void {
    if (!this.#processes.delete(ended)) return;
    ended.timer.stop();
    ended.child.kill();
    ended.job?.settle(failure);
    this.#dispatch();
  }

  #failWaiting(failure: Failure): void {
    for (const job of this.#waiting) job.settle(failure);
    this.#waiting.clear();
  }
}

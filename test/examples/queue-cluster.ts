import { JobQueue } from '../../examples/queue/job-queue.ts';
import type { Answer, Claim, Command, Job, Query, Result } from '../../examples/queue/protocol.ts';
import { type QueueCluster, work } from '../../examples/queue/worker.ts';
import type { SimulatedProcess } from '../../lab/world/simulated/engine/process.ts';
import { connect } from '../../src/client/index.ts';
import { rejectionOf } from '../support/failures.ts';
import { clientProcess, HostedCluster } from '../support/hosted-cluster.ts';

export const LEASE_MS = 3000;

/** A call of a worker's handler, which runs until the test ends it. The times are true simulated times. */
export interface Run extends Claim {
  readonly worker: string;
  readonly startedAt: number;
  abortedAt?: number;
  succeed(): void;
  fail(error: Error): void;
}

export interface Worker {
  readonly process: SimulatedProcess;
  readonly stopping: AbortController;
  /** Resolves with the error of `work`, or with null. */
  readonly ended: Promise<unknown>;
}

/** A job queue and its workers on simulated machines. */
export class QueueWorld extends HostedCluster<Command, Result, Query, Answer> {
  readonly runs: Run[] = [];
  /** Replaces the proposing of the workers' commands. `send` does what would otherwise happen. */
  intercept = (_command: Command, send: () => Promise<unknown>): Promise<unknown> => send();

  static ready(): Promise<QueueWorld> {
    return new QueueWorld('queue', () => new JobQueue()).startAll(() => ({ serveClients: true }));
  }

  propose(command: Command): Promise<Result> {
    return this.settle(this.leader.propose(command));
  }

  async add(options: { payload?: string; delayMs?: number; key?: string } = {}): Promise<number> {
    return ((await this.propose({ type: 'add', payload: 'p', ...options })) as { id: number }).id;
  }

  job(id: number): Promise<Job | null> {
    return this.settle(this.leader.read({ type: 'job', id })) as Promise<Job | null>;
  }

  /** Waits for the call of a handler with this number, counting from 1. */
  async run(number: number): Promise<Run> {
    await this.until(() => this.runs.length >= number);
    return this.runs[number - 1] as Run;
  }

  /** Starts a worker with a client of its own or, if `name` is a member, with that member's node. */
  worker(name: string): Worker {
    const { process, platform } = clientProcess(this.world, name, `worker on ${name}`);
    const { clock } = platform;
    const target: QueueCluster =
      this.node(name) ?? connect({ members: this.members, group: 'queue', platform });
    const cluster: QueueCluster = {
      propose: (command, options) => this.intercept(command, () => target.propose(command, options)),
      subscribe: (stream, options) => target.subscribe(stream, options),
    };
    const after = (delayMs: number, callback: () => void): (() => void) => {
      const timer = clock.setTimer(delayMs, callback);
      return () => clock.clearTimer(timer);
    };
    const handler = ({ signal, ...claim }: Claim & { signal: AbortSignal }): Promise<void> =>
      new Promise((succeed, fail) => {
        const run: Run = { ...claim, worker: name, startedAt: this.nowMs, succeed, fail };
        signal.addEventListener('abort', () => Object.assign(run, { abortedAt: this.nowMs }));
        this.runs.push(run);
      });
    const stopping = new AbortController();
    const options = { leaseMs: LEASE_MS, signal: stopping.signal, clock: { now: () => clock.now(), after } };
    const ended = rejectionOf(work(cluster, handler, options));
    return { process, stopping, ended };
  }
}

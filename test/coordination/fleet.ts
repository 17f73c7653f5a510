import type { JobHandler, JobOptions, JobProblem } from '../../src/coordination/index.ts';
import { Cluster, type User } from './cluster.ts';

export const YEAR_MS = 365 * 86_400_000;
export const TTL_MS = 600;

/** Instances that schedule the job `report`. Times are true milliseconds since the cluster was ready, when it was 2026. */
export class Fleet {
  readonly runs: { by: string; at: number; startedAt: number; token: number; attempt: number }[] = [];
  readonly problems: (JobProblem & { by: string })[] = [];
  readonly cluster: Cluster;
  readonly #origin: number;
  readonly #wall: () => number;
  schedule: string | number = 1000;
  ttlMs = TTL_MS;
  options: JobOptions = {};
  handler: JobHandler = () => {};

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.#wall = cluster.clientPlatform('true').clock.wall;
    this.#origin = this.#wall();
  }

  static async ready(ids = ['n1']): Promise<Fleet> {
    const cluster = await Cluster.ready(ids);
    const fleet = new Fleet(cluster);
    await cluster.sleep(100);
    return fleet;
  }

  get now(): number {
    return Math.round(this.#wall() - this.#origin);
  }

  get times(): number[] {
    return this.runs.map(({ at }) => at);
  }

  start(name: string, offsetMs = 0) {
    const user = this.cluster.user(name, { ttlMs: this.ttlMs });
    const wall = user.clock.forProcess(user.process).wall();
    user.clock.jumpWall(Math.round((this.#wall() - wall + offsetMs) * 1000));
    const handler: JobHandler = (run) => {
      const { scheduledFor, token, attempt } = run;
      this.runs.push({ by: name, at: this.timeOf(scheduledFor), startedAt: this.now, token, attempt });
      return this.handler(run);
    };
    const onError = (problem: JobProblem) => this.problems.push(Object.assign(problem, { by: name }));
    const job = user.coordinator.jobs.schedule('report', this.schedule, handler, {
      onError,
      ...this.options,
    });
    return Object.assign(user, { job });
  }

  timeOf(date: Date): number {
    return Math.round(date.getTime() - this.#origin);
  }

  until(time: number): Promise<void> {
    return this.cluster.sleep(time - this.now);
  }

  close({ coordinator }: User): Promise<void> {
    return this.cluster.settle(coordinator.close());
  }

  get reported() {
    return this.problems.map(({ reason, occurrences: some }) =>
      some === null ? [reason] : [reason, this.timeOf(some.from), this.timeOf(some.to), some.count],
    );
  }
}

export const never = () => new Promise(() => {});

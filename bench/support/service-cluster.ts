import { type ChildProcess, fork } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { ServiceOptions } from 'kontiki/service';
import { freePorts } from '../../lab/world/processes/free-ports.ts';
import type { JobBurst, ServiceOperation, ServiceRequest } from '../processes/service-process.ts';
import { callChild, killChild } from './ipc.ts';
import type { Measured } from './load.ts';
import { sqliteDriverName } from './sqlite-driver.ts';
import { USERS } from './users-table.ts';

/** The instances of one build's service, each in a process of its own. */
export class ServiceCluster {
  /** The most memory that an instance had at the end of a measurement. V8 returns some while a build waits for its turn. */
  residentKibMax = 0;
  readonly #build: string;
  readonly #directory: string;
  readonly #children: ChildProcess[] = [];

  constructor(build: string, directory: string) {
    this.#build = build;
    this.#directory = directory;
  }

  /** Starts three members with SQL, and resolves once all are ready. */
  async startThree(): Promise<void> {
    const endpoints = (await freePorts(3)).map((port, at) => `n${at}=127.0.0.1:${port}`);
    const sql = { driver: createRequire(import.meta.url).resolve(sqliteDriverName), migrations: [USERS] };
    await Promise.all(endpoints.map((_, at) => this.start(`n${at}`, { endpoints, sql })));
  }

  /** Starts one instance, and returns the processor time of that in milliseconds. */
  async start(id: string, given: ServiceOptions): Promise<number> {
    const env = { ...process.env, KONTIKI_LOG_LEVEL: 'error' };
    const child = fork(new URL('../processes/service-process.js', import.meta.url), { env });
    this.#children.push(child);
    const options = { ...given, id, directory: join(this.#directory, id) };
    const reply = await callChild<ServiceRequest, { processorMs: number }>(child, {
      kind: 'open',
      build: this.#build,
      options,
    });
    return reply.processorMs;
  }

  /** Returns the calls per second of the callers in one instance, or the sum of those in all. */
  async measure(
    where: number | 'all',
    operation: ServiceOperation,
    callers: number,
    seconds: number,
  ): Promise<number> {
    const children = this.#children.filter((_, at) => where === 'all' || at === where);
    const request = { kind: 'measure', operation, callers, seconds } as const;
    const results = await Promise.all(
      children.map((child) => callChild<ServiceRequest, Measured>(child, request)),
    );
    this.residentKibMax = Math.max(this.residentKibMax, this.usage('status', 'VmRSS'));
    return results.reduce((sum, { perSecond }) => sum + perSecond, 0);
  }

  async scheduleYearlyJob(): Promise<void> {
    await Promise.all(this.#children.map((child) => callChild(child, { kind: 'schedule' })));
  }

  /** Schedules jobs on every instance that are due together after `phaseMs`, and watches them for as long again. */
  measureJobs(count: number, phaseMs: number): Promise<JobBurst[]> {
    const dueAt = 1000 * Math.ceil((Date.now() + phaseMs) / 1000);
    const request = { kind: 'jobs', count, dueAt, untilMs: phaseMs } as const;
    return Promise.all(this.#children.map((child) => callChild<ServiceRequest, JobBurst>(child, request)));
  }

  /** Returns a field of /proc/PID/FILE for an instance and its children together, as the mean of the instances. */
  usage(file: 'status' | 'io', name: string): number {
    if (process.platform !== 'linux') return Number.NaN;
    const own = this.#children.map(({ pid }) => pid);
    const all = readdirSync('/proc')
      .map(Number)
      .filter((pid) => own.includes(pid) || own.includes(fieldOf(pid, 'status', 'PPid')));
    return all.reduce((sum, pid) => sum + fieldOf(pid, file, name), 0) / own.length;
  }

  async close(): Promise<void> {
    await Promise.all(this.#children.map(killChild));
  }
}

function fieldOf(pid: number, file: string, name: string): number {
  try {
    return Number(
      new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(readFileSync(`/proc/${pid}/${file}`, 'utf8'))?.[1] ?? 0,
    );
  } catch {
    // The process has ended since the folder was listed.
    return 0;
  }
}

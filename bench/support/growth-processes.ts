import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../lab/world/processes/free-ports.ts';
import type { ParentRequest, Reply, Status } from '../processes/growth-process.ts';
import { callChild } from './ipc.ts';
import type { LoadSettings, Measured } from './load.ts';

/** The results of a load, plus the CPU time that the leader's process used per applied entry. */
export interface MeasuredWithCpu extends Measured {
  readonly cpuMsPerEntry: number;
}

/** A cluster of any number of replica processes over TCP. Each replica can be stopped and restarted. */
export class GrowthProcesses {
  readonly members: readonly { readonly id: string; readonly address: string }[];
  readonly #directory: string;
  readonly #children: ChildProcess[] = [];
  #leader = 0;

  private constructor(members: GrowthProcesses['members'], directory: string) {
    this.members = members;
    this.#directory = directory;
  }

  static async open(count: number, directory: string): Promise<GrowthProcesses> {
    const members = (await freePorts(count)).map((port, i) => ({
      id: `n${i + 1}`,
      address: `127.0.0.1:${port}`,
    }));
    const processes = new GrowthProcesses(members, directory);
    await Promise.all(members.map((_, i) => processes.start(i)));
    await processes.#findLeader();
    return processes;
  }

  /** The index of a replica that is not the leader. */
  get follower(): number {
    return this.#leader === 0 ? 1 : 0;
  }

  async start(replica: number): Promise<void> {
    const child = fork(fileURLToPath(new URL('../processes/growth-process.js', import.meta.url)));
    this.#children[replica] = child;
    const id = this.members[replica]?.id ?? '';
    await this.#call(replica, {
      kind: 'open',
      id,
      members: this.members,
      directory: join(this.#directory, id),
    });
  }

  async stop(replica: number): Promise<void> {
    const child = this.#children[replica];
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const exited = once(child, 'exit');
    child.kill('SIGKILL');
    await exited;
  }

  /** Measures a proposal load whose callers run inside the leader's process. */
  async measure(load: Omit<LoadSettings, 'operation'>): Promise<MeasuredWithCpu> {
    const before = await this.leaderStatus();
    const reply = await this.#call(this.#leader, { kind: 'measure', operation: 'propose', ...load });
    const after = await this.leaderStatus();
    if (reply.kind !== 'measured') throw new Error(`expected a measurement, got ${reply.kind}`);
    const done = after.appliedIndex - before.appliedIndex;
    return { ...reply, cpuMsPerEntry: (after.cpuMs - before.cpuMs) / done };
  }

  leaderStatus(): Promise<Status> {
    return this.status(this.#leader);
  }

  async status(replica: number): Promise<Status> {
    const reply = await this.#call(replica, { kind: 'status' });
    if (reply.kind !== 'status') throw new Error(`expected a status, got ${reply.kind}`);
    return reply;
  }

  /** Kills all replica processes, whatever state they are in. */
  async kill(): Promise<void> {
    await Promise.all(this.#children.map((_, replica) => this.stop(replica)));
  }

  async #findLeader(): Promise<void> {
    const all = await Promise.all(this.members.map((_, replica) => this.status(replica)));
    this.#leader = all.findIndex(({ isLeader }) => isLeader);
    if (this.#leader === -1) throw new Error('no replica process is the leader');
  }

  #call(replica: number, request: ParentRequest): Promise<Reply> {
    const child = this.#children[replica];
    if (child === undefined) throw new Error(`replica ${replica} was not started`);
    return callChild<ParentRequest, Reply>(child, request);
  }
}

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import { asks } from './child.ts';
import type { Answer, Ask, Status } from './growth-process.ts';
import type { LoadSettings, Measured } from './load.ts';

/** The results of a load, plus the CPU time that the leader's process used per applied entry. */
export interface Spent extends Measured {
  readonly processorMsEach: number;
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
    const child = fork(fileURLToPath(new URL('./growth-process.js', import.meta.url)));
    this.#children[replica] = child;
    const id = this.members[replica]?.id ?? '';
    await this.#ask(replica, {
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
  async measure(load: Omit<LoadSettings, 'operation'>): Promise<Spent> {
    const before = await this.leaderStatus();
    const told = await this.#ask(this.#leader, { kind: 'measure', operation: 'propose', ...load });
    const after = await this.leaderStatus();
    if (told.kind !== 'measured') throw new Error(`expected a measurement, got ${told.kind}`);
    const done = after.appliedIndex - before.appliedIndex;
    return { ...told, processorMsEach: (after.processorMs - before.processorMs) / done };
  }

  leaderStatus(): Promise<Status> {
    return this.status(this.#leader);
  }

  async status(replica: number): Promise<Status> {
    const told = await this.#ask(replica, { kind: 'status' });
    if (told.kind !== 'status') throw new Error(`expected a status, got ${told.kind}`);
    return told;
  }

  /** Kills all replica processes, whatever state they are in. */
  async kill(): Promise<void> {
    await Promise.all(this.#children.map((_, replica) => this.stop(replica)));
  }

  async #findLeader(): Promise<void> {
    const all = await Promise.all(this.members.map((_, replica) => this.status(replica)));
    this.#leader = all.findIndex(({ leads }) => leads);
    if (this.#leader === -1) throw new Error('no replica process is the leader');
  }

  #ask(replica: number, ask: Ask): Promise<Answer> {
    const child = this.#children[replica];
    if (child === undefined) throw new Error(`replica ${replica} was not started`);
    return asks<Ask, Answer>(child, ask);
  }
}

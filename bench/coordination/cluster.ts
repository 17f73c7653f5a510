import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../lab/world/processes/free-ports.ts';
import type { CoordinationRequest, Usage } from '../processes/coordination-process.ts';
import type { OpenRequest } from '../processes/open-request.ts';
import { callChild } from '../support/ipc.ts';
import type { Load, LoadResult } from './loads.ts';

const PROGRAM = fileURLToPath(new URL('../processes/coordination-process.js', import.meta.url));

export function ask<Reply = object>(child: ChildProcess, request: CoordinationRequest): Promise<Reply> {
  return callChild<CoordinationRequest, Reply>(child, request);
}

export const measure = (user: ChildProcess, load: Load): Promise<LoadResult> =>
  ask(user, { kind: 'measure', ...load });

/** Three replica processes that run the coordination module with default options, and the processes that use them. */
export class CoordinationProcesses {
  readonly #members: OpenRequest['members'];
  readonly #directory: string;
  readonly #replicas: ChildProcess[] = [];
  readonly #users: ChildProcess[] = [];

  private constructor(members: OpenRequest['members'], directory: string) {
    this.#members = members;
    this.#directory = directory;
  }

  /** Runs `body` with a new cluster. No process outlives it. */
  static async run<Result>(
    directory: string,
    body: (cluster: CoordinationProcesses) => Promise<Result>,
  ): Promise<Result> {
    const members = (await freePorts(3)).map((port, at) => ({
      id: `n${at + 1}`,
      address: `127.0.0.1:${port}`,
    }));
    const cluster = new CoordinationProcesses(members, directory);
    try {
      await cluster.startMissingReplicas();
      const result = await body(cluster);
      // A process that exits by itself can write its profile.
      for (const children of [cluster.#users, cluster.#replicas]) {
        const running = children.filter(({ killed }) => !killed);
        await Promise.all(running.flatMap((child) => [once(child, 'exit'), ask(child, { kind: 'close' })]));
      }
      return result;
    } finally {
      for (const child of [...cluster.#users, ...cluster.#replicas]) child.kill('SIGKILL');
    }
  }

  /** Starts the replicas that were killed or have never run, and waits until they have caught up. */
  async startMissingReplicas(): Promise<void> {
    const members = this.#members;
    const opened = members.map(async ({ id }, at) => {
      if (this.#replicas[at]?.killed === false) return;
      const child = fork(PROGRAM);
      this.#replicas[at] = child;
      await ask(child, { kind: 'open', id, members, directory: join(this.#directory, id) });
    });
    await Promise.all(opened);
  }

  /** Starts a process that is not a member, and connects its client. */
  async startUser(): Promise<ChildProcess> {
    const child = fork(PROGRAM);
    this.#users.push(child);
    await ask(child, { kind: 'connect', members: this.#members });
    return child;
  }

  async leader(): Promise<ChildProcess> {
    const leader = this.#replicas[(await this.usage()).findIndex(({ isLeader }) => isLeader)];
    if (leader === undefined) throw new Error('no replica process is the leader');
    return leader;
  }

  usage(): Promise<Usage[]> {
    return Promise.all(this.#replicas.map((child) => ask<Usage>(child, { kind: 'usage' })));
  }
}

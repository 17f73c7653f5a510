import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import type { ParentRequest, Reply } from '../processes/replica-process.ts';
import { callChild } from './ipc.ts';
import type { Load, Measured } from './load.ts';

/** A cluster of three replica processes over TCP, with an elected leader. */
export class ReplicaProcesses {
  readonly leader: ChildProcess;
  readonly members: readonly { readonly id: string; readonly address: string }[];
  readonly #children: readonly ChildProcess[];

  private constructor(
    members: ReplicaProcesses['members'],
    children: readonly ChildProcess[],
    leader: ChildProcess,
  ) {
    this.members = members;
    this.#children = children;
    this.leader = leader;
  }

  /** Starts the processes and waits until they have a leader. */
  static async open(directory: string): Promise<ReplicaProcesses> {
    const ports = await freePorts(3);
    const members = ports.map((port, i) => ({ id: `n${i + 1}`, address: `127.0.0.1:${port}` }));
    const program = fileURLToPath(new URL('../processes/replica-process.js', import.meta.url));
    const children = members.map(() => fork(program));
    const roles = await Promise.all(
      children.map((child, i) =>
        callChild<ParentRequest, Reply>(child, {
          kind: 'open',
          id: `n${i + 1}`,
          members,
          directory: join(directory, `n${i + 1}`),
        }),
      ),
    );
    const isLeader = (child: ChildProcess): boolean => {
      const role = roles[children.indexOf(child)];
      return role?.kind === 'role' && role.isLeader;
    };
    const leader = children.find(isLeader);
    if (leader === undefined) throw new Error('no replica process is the leader');
    return new ReplicaProcesses(members, children, leader);
  }

  async measure(child: ChildProcess, load: Load): Promise<Measured> {
    const reply = await callChild<ParentRequest, Reply>(child, { kind: 'measure', ...load });
    if (reply.kind !== 'measured') throw new Error(`expected a measurement, got ${reply.kind}`);
    return reply;
  }

  async close(): Promise<void> {
    const exited = this.#children.map((child) => once(child, 'exit'));
    await Promise.all(
      this.#children.map((child) => callChild<ParentRequest, Reply>(child, { kind: 'close' })),
    );
    await Promise.all(exited);
  }

  /** Kills all replica processes, whatever state they are in. */
  kill(): void {
    for (const child of this.#children) child.kill('SIGKILL');
  }
}

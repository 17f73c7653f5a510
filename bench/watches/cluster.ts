import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import * as kontiki from 'kontiki';
import { connect } from 'kontiki/client';
import { freePorts } from '../../lab/world/processes/free-ports.ts';
import { startMeasuringTurns } from '../limits/turns.ts';
import { callChild, killChild } from '../support/ipc.ts';
import type { ReplicaReply, ReplicaRequest } from './replica-process.ts';
import { defineTheatre } from './theatre.ts';

const ask = callChild<ReplicaRequest, Required<ReplicaReply>>;
const theatre = defineTheatre(kontiki);
const program = fileURLToPath(new URL('./replica-process.js', import.meta.url));

export type Desk = ReturnType<typeof theatre.bind<ReturnType<typeof connect>>>;

/** Three replicas in processes of their own. This process is their client. */
export class Cluster {
  readonly desk: Desk;
  readonly #client: ReturnType<typeof connect>;
  readonly #children: Map<string, ChildProcess>;

  static async open(build: string): Promise<Cluster> {
    const members = (await freePorts(3)).map((port, at) => ({ id: `n${at}`, address: `127.0.0.1:${port}` }));
    const children = new Map(members.map(({ id }) => [id, fork(program, [build])]));
    await Promise.all([...children].map(([id, child]) => ask(child, { kind: 'open', id, members })));
    return new Cluster(connect({ members }), children);
  }

  private constructor(client: ReturnType<typeof connect>, children: Map<string, ChildProcess>) {
    this.desk = theatre.bind(client);
    this.#client = client;
    this.#children = children;
  }

  /** Returns the processor time that `work` costs the leader and this process. */
  async costOf(work: () => Promise<unknown>): Promise<{ leaderMs: number; clientMs: number }> {
    const leader = this.#children.get((await this.#client.waitForLeader()).id) as ChildProcess;
    const before = await ask(leader, { kind: 'usage' });
    const ownBefore = process.cpuUsage();
    await work();
    const { user, system } = process.cpuUsage(ownBefore);
    const after = await ask(leader, { kind: 'usage' });
    return { leaderMs: after.processorMs - before.processorMs, clientMs: (user + system) / 1000 };
  }

  /** Returns the longest turn during `work` in this process, and in any replica that survives it. */
  async turnsOf(work: () => Promise<unknown>): Promise<[clientMs: number, replicaMs: number]> {
    const askAll = (kind: 'start-turns' | 'end-turns'): Promise<Required<ReplicaReply>[]> =>
      Promise.all([...this.#children.values()].map((child) => ask(child, { kind })));
    await askAll('start-turns');
    const stop = await startMeasuringTurns();
    await work();
    const [own, others] = await Promise.all([stop(), askAll('end-turns')]);
    return [own.longestMs, Math.max(...others.map(({ longestMs }) => longestMs))];
  }

  async killLeader(): Promise<void> {
    const { id } = await this.#client.waitForLeader();
    await killChild(this.#children.get(id) as ChildProcess);
    this.#children.delete(id);
  }

  async close(): Promise<void> {
    await this.#client.close();
    await Promise.all([...this.#children.values()].map(killChild));
  }
}

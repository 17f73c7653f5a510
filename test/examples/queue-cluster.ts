import { JobQueue } from '../../examples/queue/job-queue.ts';
import type { Answer, Claim, Command, Job, Query, Result } from '../../examples/queue/protocol.ts';
import { type QueueCluster, work } from '../../examples/queue/worker.ts';
import { SimulatedProcess } from '../../lab/world/simulated/engine/process.ts';
import { simulatedDial } from '../../lab/world/simulated/network/dial.ts';
import { connect } from '../../src/client/index.ts';
import type { RaftNode } from '../../src/index.ts';
import { HostWorld } from '../host/world.ts';

export const LEASE_MS = 3000;

type Node = RaftNode<Command, Result, Query, Answer>;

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
export class QueueWorld extends HostWorld {
  readonly nodes = new Map<string, Node>();
  readonly runs: Run[] = [];
  /** Replaces the proposing of the workers' commands. `send` does what would otherwise happen. */
  intercept = (_command: Command, send: () => Promise<unknown>): Promise<unknown> => send();
  readonly #members = ['n1', 'n2', 'n3'].map((id) => ({ id, address: id }));

  static async ready(): Promise<QueueWorld> {
    const world = new QueueWorld();
    for (const { id } of world.#members) {
      const options = {
        stateMachine: new JobQueue(),
        bootstrap: { members: world.#members },
        serveClients: true,
      };
      world.nodes.set(id, await world.settle((await world.host(id)).open('queue', options)));
    }
    await world.until(() => [...world.nodes.values()].every((node) => node.status().notReady === null));
    return world;
  }

  get leader(): Node {
    const leaders = [...this.nodes.values()].filter((node) => node.status().role === 'leader');
    return leaders.sort((a, b) => b.status().term - a.status().term)[0] as Node;
  }

  get follower(): Node {
    return [...this.nodes.values()].find((node) => node.status().role !== 'leader') as Node;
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

  /** Cuts a machine off from every replica, until the returned function is called. */
  isolate(name: string): () => void {
    const others = this.#members.filter(({ id }) => id !== name);
    return this.network.cut(
      others.flatMap(({ id }) => [
        { from: name, to: id },
        { from: id, to: name },
      ]),
    );
  }

  /** Starts a worker with a client of its own or, if `name` is a member, with that member's node. */
  worker(name: string): Worker {
    const { network, simulation } = this;
    const process = new SimulatedProcess(simulation, `worker on ${name}`);
    const clock = this.machine(name).clock.forProcess(process);
    const random = simulation.random.stream(process.name);
    const dial = simulatedDial({ network, process, clock, random, sharesLinksOf: name, breaksPerMille: 0 });
    const target: QueueCluster =
      this.nodes.get(name) ??
      connect({ members: this.#members, group: 'queue', platform: { clock, random, dial } });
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
    const ended = work(cluster, handler, options).then(
      () => null,
      (error: unknown) => error,
    );
    return { process, stopping, ended };
  }
}

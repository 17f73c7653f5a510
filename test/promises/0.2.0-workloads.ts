import type { RaftNode, SessionToken, StateMachine } from 'kontiki';
import * as client from 'kontiki/client';
import * as coordination from 'kontiki/coordination';
import * as level from 'kontiki/level';
import * as sqlite from 'kontiki/sqlite';
import type { TestContext } from 'vitest';
import { current as core, type Library, releaseFolder } from './libraries.ts';

// The libraries that run the applications in test/fixtures/0.2.0, and the types of those scripts.

export type FullLibrary = Library & typeof client & typeof coordination & typeof level & typeof sqlite;

export const current: FullLibrary = { ...client, ...coordination, ...level, ...sqlite, ...core };

export async function release0_2_0(context: TestContext): Promise<FullLibrary> {
  const folder = await releaseFolder('0.2.0', context);
  const paths = ['', 'client/', 'storage/', 'transport/', 'coordination/', 'level/', 'sqlite/'];
  const modules = await Promise.all(paths.map((path) => import(`${folder}/dist/src/${path}index.js`)));
  return Object.assign({ name: '0.2.0' }, ...modules);
}

export type WorkloadName = 'sqlite' | 'level' | 'coordination';
export type Node = RaftNode<unknown, unknown, unknown, unknown>;
type Machine = StateMachine<unknown, unknown, unknown, unknown>;

/** The result or refusal of each command, by its log index. */
export type Outcomes = Record<string, unknown>;

interface Workload {
  stateMachine(
    kontiki: FullLibrary,
    options: { directory: string; connect: sqlite.Connect; versionMax: number },
  ): Machine;
  /** Proposes every kind of command. The keys depend on `round`. The caller closes the returned coordinator. */
  write(
    kontiki: FullLibrary,
    cluster: coordination.CoordinationCluster,
    round: number,
  ): Promise<coordination.Coordinator | undefined>;
  /** Returns the data and the event history. */
  read(kontiki: FullLibrary, cluster: coordination.CoordinationCluster): Promise<object>;
}

interface Replica {
  readonly node: Node;
  readonly outcomes: Outcomes;
}

export const fixtures = `${import.meta.dirname}/../fixtures/0.2.0`;

export const { workloads, observed } = (await import(`${fixtures}/workloads.mjs`)) as {
  workloads: Record<WorkloadName, Workload>;
  observed(kontiki: FullLibrary, machine: Machine, outcomes: Outcomes): Machine;
};

export const { openReplica, contentsOf } = (await import(`${fixtures}/replica.mjs`)) as {
  openReplica(
    kontiki: FullLibrary,
    name: WorkloadName,
    folder: string,
    connect: sqlite.Connect,
  ): Promise<Replica>;
  contentsOf(
    kontiki: FullLibrary,
    name: WorkloadName,
    replica: Replica,
    tokens: readonly SessionToken[],
  ): Promise<object>;
};

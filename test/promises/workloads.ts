import type { RaftHost, RaftNode, SessionToken, StateMachine } from 'kontiki';
import type { Admin } from 'kontiki/client';
import type { CoordinationCluster, Coordinator } from 'kontiki/coordination';
import type { Service, ServiceOptions } from 'kontiki/service';
import type { Connect } from 'kontiki/sqlite';
import type { Library } from './libraries.ts';
import { fixtures } from './recordings.ts';

// The types of the applications in test/fixtures. They are JavaScript, so that the recorders can run them with a release.

export type WorkloadName = 'sqlite' | 'level' | 'coordination';
export type Node = RaftNode<unknown, unknown, unknown, unknown>;
type Machine = StateMachine<unknown, unknown, unknown, unknown>;

/** The result or refusal of each command, by its log index. */
export type Outcomes = Record<string, unknown>;

interface Workload {
  stateMachine(
    kontiki: Library,
    options: { directory: string; connect: Connect; versionMax: number },
  ): Machine;
  /** Proposes every kind of command. The keys depend on `round`. The caller closes the returned coordinator. */
  write(kontiki: Library, cluster: CoordinationCluster, round: number): Promise<Coordinator | undefined>;
  /** Returns the data and the event history. */
  read(kontiki: Library, cluster: CoordinationCluster): Promise<object>;
}

export const { workloads, observed } = (await import(`${fixtures}/0.2.0/workloads.mjs`)) as {
  workloads: Record<WorkloadName, Workload>;
  observed(kontiki: Library, machine: Machine, outcomes: Outcomes): Machine;
};

interface Replica {
  readonly node: Node;
  readonly outcomes: Outcomes;
}

/** Runs one of `workloads` as the only member of a cluster. */
export const adapters: {
  openReplica(kontiki: Library, name: WorkloadName, folder: string, connect: Connect): Promise<Replica>;
  contentsOf(kontiki: Library, name: WorkloadName, replica: Replica, tokens: SessionToken[]): Promise<object>;
} = await import(`${fixtures}/0.2.0/replica.mjs`);

interface Applications {
  openReplica(
    kontiki: Library,
    workload: string,
    folder: string,
    options: { connect: Connect; driver: string },
  ): Promise<Replica & { contents(): Promise<object> }>;
  /** The option `migrations` is the number of migrations that the member is deployed with. */
  startService(
    kontiki: Library,
    folder: string,
    options: ServiceOptions & { driver: string; migrations: number },
  ): Promise<Service>;
  writeService(service: Service, round: number): Promise<void>;
  readService(service: Service): Promise<{ keys: unknown[]; stamps: unknown[] }>;
  openHosts(kontiki: Library, folder: string): Promise<[Admin, ...RaftHost[]]>;
  withUtf8(kontiki: Library): Library;
}

export const { openReplica, startService, writeService, readService, openHosts, withUtf8 }: Applications =
  await import(`${fixtures}/0.3.0/workloads.mjs`);

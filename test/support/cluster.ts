import type { RaftNode, RaftNodeOptions, StateMachine } from '../../src/index.ts';
import type { MemoryNetwork } from '../../src/transport/index.ts';
import { leaderAmong, leaderOf, membersOf } from './replicas.ts';

export interface Link {
  readonly from: string;
  readonly to: string;
}

export type ReplicaOptions<C, R, Q, A> = Partial<RaftNodeOptions<C, R, Q, A>>;

/**
 * The replicas of one Raft group in virtual time, with any state machine. A subclass decides where they run:
 * `VirtualCluster` keeps them in memory, and `HostedCluster` puts them on simulated machines with disks.
 */
export abstract class Cluster<C, R, Q, A, Machine extends StateMachine<C, R, Q, A>> {
  /** The initial members. Any other replica asks to join. */
  ids: readonly string[] = ['n1', 'n2', 'n3'];
  /** The options with which every replica starts. */
  options: ReplicaOptions<C, R, Q, A> = {};
  /** The running replicas. */
  readonly nodes: RaftNode<C, R, Q, A>[] = [];
  /** The state machine with which each replica started last. */
  readonly machines = new Map<string, Machine>();
  readonly #create: (id: string) => Machine;

  constructor(create: (id: string) => Machine) {
    this.#create = create;
  }

  /** Lets virtual time pass until the condition holds. Throws after a minute. */
  abstract until(condition: () => boolean): Promise<void>;
  /** Lets virtual time pass. */
  abstract sleep(ms: number): Promise<void>;
  /** Opens a replica on the storage that it had before. */
  protected abstract reopen(id: string, options: ReplicaOptions<C, R, Q, A>): Promise<RaftNode<C, R, Q, A>>;
  /** Ends a running replica that is about to restart. */
  protected abstract end(node: RaftNode<C, R, Q, A>): Promise<void> | void;
  /** Cuts the links until the returned function is called. */
  protected abstract cut(links: Link[]): () => void;

  get members(): { id: string; address: string }[] {
    return membersOf(this.ids);
  }

  /** The leader with the highest term. */
  get leader(): RaftNode<C, R, Q, A> {
    return leaderOf(this.nodes);
  }

  /** Every running replica but `leader`. */
  get followers(): [RaftNode<C, R, Q, A>, RaftNode<C, R, Q, A>, ...RaftNode<C, R, Q, A>[]] {
    const { leader } = this;
    return this.nodes.filter((node) => node !== leader) as never;
  }

  /** The first replica that does not consider itself the leader. */
  get follower(): RaftNode<C, R, Q, A> {
    return this.nodes.find((node) => node.status().role !== 'leader') as RaftNode<C, R, Q, A>;
  }

  /** Returns the running replica with this id. */
  node(id: string): RaftNode<C, R, Q, A> | undefined {
    return this.nodes.find((node) => node.id === id);
  }

  /** Starts a replica with a new state machine, or restarts it if it is running. */
  async start(id: string, options: ReplicaOptions<C, R, Q, A> = {}): Promise<RaftNode<C, R, Q, A>> {
    const earlier = this.node(id);
    if (earlier !== undefined) await this.end(earlier);
    const stateMachine = options.stateMachine ?? this.#create(id);
    this.machines.set(id, stateMachine as Machine);
    const { members } = this;
    const entry = this.ids.includes(id) ? { bootstrap: { members } } : { join: { seeds: members } };
    const node = await this.reopen(id, { ...entry, ...this.options, ...options, stateMachine });
    const at = earlier === undefined ? -1 : this.nodes.indexOf(earlier);
    this.nodes[at === -1 ? this.nodes.length : at] = node;
    return node;
  }

  /** Starts the initial members, and waits until they are ready. */
  async startAll(optionsOf: (id: string) => ReplicaOptions<C, R, Q, A> = () => ({})): Promise<this> {
    for (const id of this.ids) await this.start(id, optionsOf(id));
    await this.until(() => this.nodes.every((node) => node.status().notReady === null));
    return this;
  }

  elected(): Promise<void> {
    return this.until(() => leaderAmong(this.nodes) !== undefined);
  }

  /** Cuts a replica or another machine off from the initial members, until the returned function is called. */
  isolate(name: string): () => void {
    return this.cut(linksBetween([name], this.ids));
  }

  /** Partitions these replicas from the other running ones, until the returned function is called. */
  partition(some: readonly { readonly id: string }[]): () => void {
    const idsOf = (nodes: typeof some): string[] => nodes.map(({ id }) => id);
    return this.cut(linksBetween(idsOf(some), idsOf(this.nodes)));
  }

  /** Removes a replica that has stopped from `nodes`. */
  remove(node: RaftNode<C, R, Q, A> | undefined): void {
    if (node !== undefined && this.nodes.includes(node)) this.nodes.splice(this.nodes.indexOf(node), 1);
  }
}

/** Cuts links of an in-memory network, until the returned function is called. */
export function cutLinks(network: MemoryNetwork, links: readonly Link[]): () => void {
  for (const link of links) network.cut(link);
  return () => {
    for (const link of links) network.heal(link);
  };
}

/** Returns the links between `some` and the rest of `all`, in both directions. */
export function linksBetween(some: readonly string[], all: readonly string[]): Link[] {
  return all
    .filter((other) => !some.includes(other))
    .flatMap((other) =>
      some.flatMap((one) => [
        { from: one, to: other },
        { from: other, to: one },
      ]),
    );
}

import type { Observation } from '../../../src/node/base/observation.ts';
import { type NodeId, sameMember } from '../../../src/raft/identity.ts';
import { type Configuration, type Member, members } from '../../../src/raft/membership/configuration.ts';
import type { RaftState } from '../../../src/raft/state.ts';

/** The start of one replica's leadership, as seen by an outside observer. */
export interface Leadership {
  readonly atMs: number;
  readonly replica: NodeId;
  readonly term: number;
}

export interface GroupViewOptions {
  readonly machineIds: readonly NodeId[];
  readonly bootstrapIds: readonly NodeId[];
  readonly nowMs: () => number;
  readonly isRunning: (machine: NodeId) => boolean;
}

/**
 * An outside observer's view of one Raft group: the current leader, and the members according to the latest
 * leader's configuration.
 */
export class GroupView {
  readonly machineIds: readonly NodeId[];
  /** Every occasion so far on which a replica became leader, in order. */
  readonly leaderships: Leadership[] = [];
  /**
   * Whether any entry has ever been committed, which implies that a quorum holds the first entry of the log.
   */
  hasCommitted = false;
  readonly #options: GroupViewOptions;
  /** The current term of each replica that considers itself leader, as of its last observed state. */
  readonly #termsLed = new Map<NodeId, number>();
  /**
   * The term and the configurations of the leader with the highest term so far. Null until the first leader
   * is elected.
   */
  #leaderConfiguration: {
    readonly term: number;
    readonly configuration: Configuration;
    readonly configurations: readonly Configuration[];
  } | null = null;
  #voters: readonly NodeId[];
  /** The latest configuration in each replica's own log. */
  readonly #localConfigurations = new Map<NodeId, Configuration>();

  constructor(options: GroupViewOptions) {
    this.#options = options;
    this.machineIds = options.machineIds;
    this.#voters = options.bootstrapIds;
  }

  /** The voters in the latest leader's configuration. */
  get replicas(): readonly NodeId[] {
    return this.#voters;
  }

  get learners(): readonly NodeId[] {
    const learners = this.#inOrder(this.#leaderConfiguration?.configuration.learners ?? []);
    return learners.filter((id) => !this.#voters.includes(id));
  }

  /** The latest leader's configuration, or null until the first leader is elected. */
  get configuration(): Configuration | null {
    return this.#leaderConfiguration?.configuration ?? null;
  }

  /** The configurations that members may currently be using, oldest first. */
  get configurations(): readonly Configuration[] {
    return this.#leaderConfiguration?.configurations ?? [];
  }

  /**
   * The ids of all members, including learners and the outgoing voters of a joint configuration, in the order
   * of `machineIds`.
   */
  get members(): readonly NodeId[] {
    return this.#leaderConfiguration === null
      ? this.#options.bootstrapIds
      : this.#inOrder(members(this.#leaderConfiguration.configuration));
  }

  /**
   * Whether the cluster may still need this replica. A member that is being removed is needed until the
   * removal is committed, because other members may not have received the new configuration.
   */
  mayBeNeeded(id: NodeId): boolean {
    const isListed = (configuration: Configuration): boolean =>
      members(configuration).some((one) => one.id === id);
    return this.#leaderConfiguration === null
      ? this.#options.bootstrapIds.includes(id)
      : this.#leaderConfiguration.configurations.some(isListed);
  }

  /**
   * Whether replica `one` would contact `member` at its current address. False if the latest configuration in
   * the log of `one` lists that member at another address.
   */
  knowsAddressOf(one: NodeId, member: Member): boolean {
    const local = this.#localConfigurations.get(one);
    if (local === undefined) return true;
    const isElsewhere = (known: Member): boolean =>
      sameMember(known, member) && known.address !== member.address;
    return !(
      local.voters.some(isElsewhere) ||
      local.outgoing.some(isElsewhere) ||
      local.learners.some(isElsewhere)
    );
  }

  /** Returns the running replica that leads in the highest term, or null if there is none. */
  leader(): NodeId | null {
    let found: NodeId | null = null;
    let term = 0;
    for (const id of this.machineIds) {
      const leads = this.#termsLed.get(id) ?? 0;
      if (leads > term && this.#options.isRunning(id)) {
        found = id;
        term = leads;
      }
    }
    return found;
  }

  /** Returns the term in which the replica is leader, or 0 if it is not a leader. */
  termLedBy(id: NodeId): number {
    return this.#termsLed.get(id) ?? 0;
  }

  /** Records that the replica's process has died. */
  ended(replica: NodeId): void {
    this.#termsLed.delete(replica);
  }

  observe(replica: NodeId, observation: Observation): void {
    const { kind } = observation;
    if (kind === 'write-failed' || kind === 'stopped') this.#termsLed.delete(replica);
    if (kind !== 'step') return;
    const { role, hardState, configurations } = observation.state;
    const local = configurations.at(-1)?.configuration;
    if (local !== undefined) this.#localConfigurations.set(replica, local);
    if (role !== 'leader') {
      this.#termsLed.delete(replica);
      return;
    }
    if (this.#termsLed.get(replica) !== hardState.term) {
      this.#termsLed.set(replica, hardState.term);
      this.leaderships.push({ atMs: this.#options.nowMs(), replica, term: hardState.term });
    }
    this.hasCommitted ||= observation.state.commitIndex > 0;
    this.#noteConfiguration(observation.state);
  }

  #noteConfiguration({ hardState: { term }, configurations: all, commitIndex }: RaftState): void {
    const configuration = all.at(-1)?.configuration;
    const known = this.#leaderConfiguration;
    const isKnown = configuration === known?.configuration && known?.configurations.length === 1;
    if (!configuration || isKnown || term < (known?.term ?? 0)) return;
    // Drop each configuration whose successor is committed, because it is no longer in use.
    const configurations = all
      .filter((_, at) => (all[at + 1]?.index ?? Number.POSITIVE_INFINITY) > commitIndex)
      .map((one) => one.configuration);
    this.#leaderConfiguration = { term, configuration, configurations };
    this.#voters = this.#inOrder(configuration.voters);
  }

  #inOrder(some: readonly { readonly id: NodeId }[]): readonly NodeId[] {
    return this.machineIds.filter((id) => some.some((member) => member.id === id));
  }
}

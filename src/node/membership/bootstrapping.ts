import type { BootstrapWaiting, DifferingList } from '../../common/status/bootstrap.ts';
import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { ClusterId, GroupId, NodeId, ReplicaId } from '../../raft/identity.ts';
import type { Configuration, Metadata } from '../../raft/membership/configuration.ts';
import type {
  BootstrapAnswer,
  BootstrapMember,
  BootstrapQuery,
  Envelope,
  Message,
} from '../../raft/message.ts';
import type { RaftOptions } from '../../raft/options.ts';
import type { Transport } from '../../transport/contract.ts';
import { BootstrapCoordinator, QUERY_INTERVAL_MS, sameList } from './bootstrap-coordinator.ts';
import { ExistingClusterDetector, reportsEmptyLog } from './existing-cluster-detector.ts';
import { REPORT_VALID_MS } from './peer-reports.ts';

export interface BootstrappingSettings {
  readonly self: ReplicaId;
  readonly group: GroupId;
  /** The operator's bootstrap list, or null if none was given. */
  readonly listed: readonly BootstrapMember[] | null;
  /**
   * This replica's application-defined metadata (the `metadata` option), to be stored in the first
   * configuration.
   */
  readonly metadata: Metadata;
  readonly clock: Clock;
  readonly raft: RaftOptions;
  readonly transport: Pick<Transport, 'callers' | 'callsAgainWithinMs'>;
  /** See `ClusterStartupSettings`. */
  readonly releasedBy?: ReadonlyMap<ClusterId, NodeId>;
}

export interface BootstrappingActions {
  send(to: Envelope['to'], message: Message): void;
  /** Whether this replica belongs to no cluster and may become a member of a new one. */
  mayParticipate(): boolean;
  bootstrap(configuration: Configuration): void;
  /** Called when the members that bootstrap is waiting for, or the reasons, may have changed. */
  changed(): void;
}

const LISTS_MAX = 32;
/** How long a bootstrap may take after the wait for an existing cluster, if all members are running. */
const BOOTSTRAP_TAKES_MS = 1_000;

/**
 * A replica's part in bootstrapping a cluster. The first member of the bootstrap list coordinates, and the
 * others answer its queries.
 */
export class Bootstrapping {
  readonly #settings: BootstrappingSettings;
  readonly #actions: BootstrappingActions;
  readonly #detector: ExistingClusterDetector;
  #coordinator: BootstrapCoordinator | null = null;
  /** The bootstrap lists that differ from this replica's, with the time at which each was last received. */
  readonly #lists = new Map<NodeId, { readonly list: DifferingList; readonly at: number }>();
  /** The latest query that arrived while this replica was still waiting to hear from an existing cluster. */
  #earlyQuery: {
    readonly from: ReplicaId;
    readonly members: readonly BootstrapMember[];
    readonly at: number;
  } | null = null;
  readonly #waitTimer: Timer;
  #stopped = false;

  constructor(settings: BootstrappingSettings, actions: BootstrappingActions) {
    const { transport, clock, raft, releasedBy } = settings;
    this.#waitTimer = new Timer(clock);
    this.#settings = settings;
    this.#actions = actions;
    this.#detector = new ExistingClusterDetector(transport, clock, raft, releasedBy);
  }

  /**
   * The reasons why bootstrap is blocked, or null if this replica is not waiting for bootstrap or knows of no
   * reason.
   */
  get waiting(): BootstrapWaiting | null {
    const { listed } = this.#settings;
    if (this.#stopped || listed === null) return null;
    const knownBy = this.#actions.mayParticipate() ? this.#detector.knownBy : [];
    const isBlocked = this.#coordinator !== null || this.#differing.length > 0 || knownBy.length > 0;
    if (!isBlocked) return null;
    return {
      members: listed,
      ...(this.#coordinator?.waitingFor(this.#differing) ?? { unanswered: [], notEmpty: [] }),
      differing: this.#differing,
      ...(knownBy.length === 0 ? {} : { knownBy }),
    };
  }

  /** Whether a bootstrap in which all members started with this one would have finished by now. */
  get isOverdue(): boolean {
    return this.#settings.clock.now() > this.#detector.waitUntil + BOOTSTRAP_TAKES_MS;
  }

  get isCoordinating(): boolean {
    return this.#coordinator !== null;
  }

  /**
   * Starts coordinating the creation of a new cluster if this replica is the first member of the bootstrap
   * list.
   */
  start(): void {
    const { self, group, listed, metadata, clock } = this.#settings;
    if (listed === null || listed[0]?.id !== self.id) return;
    this.#coordinator = new BootstrapCoordinator(listed, { ...self, group, metadata }, clock, {
      send: (to, message) => this.#actions.send({ id: to, incarnation: null }, message),
      bootstrap: (configuration) => this.#actions.bootstrap(configuration),
      mayBootstrap: () => this.#differing.length === 0 && this.#detector.isUnknown(),
      // To make a replica give up the id of a cluster that never started, send it the join answer that
      // normally reports a rolled-back disk (`boot-went-back`). Every version of Kontiki reacts to that
      // answer by wiping its storage and taking a new incarnation, which drops the cluster id.
      release: (replica) =>
        this.#actions.send(replica, {
          kind: 'JoinAnswer',
          answer: 'boot-went-back',
          boot: replica.boot,
          leader: null,
        }),
      changed: () => this.#actions.changed(),
    });
    this.#coordinator.start();
    this.#continueAfterWait();
  }

  /**
   * Ends this replica's part in bootstrapping. Called when the replica has joined a cluster or its storage is
   * being closed.
   */
  stop(): void {
    this.#stopped = true;
    this.#waitTimer.stop();
    this.#coordinator?.stop();
    this.#coordinator = null;
  }

  onQuery(envelope: Envelope, { members }: BootstrapQuery): void {
    const { from } = envelope;
    const { listed } = this.#settings;
    this.#detector.observe(envelope);
    const differs = !this.#stopped && listed !== null && !sameList(listed, members);
    if (differs) this.#recordList({ id: from.id, members });
    else this.#removeList(from.id);
    this.#earlyQuery = null;
    this.#answer(from, members, differs);
  }

  #answer(from: ReplicaId, members: readonly BootstrapMember[], differs: boolean): void {
    const { listed } = this.#settings;
    // A replica that coordinates its own bootstrap does not take part in another. So if two bootstrap lists
    // start with different members, both coordinators wait and neither creates a cluster.
    const isFree = this.#actions.mayParticipate() && this.#coordinator === null;
    // Do not answer the bootstrap query until it is certain that no existing cluster has this replica as a
    // member. A query that is never answered does no harm, because the bootstrap coordinator repeats it.
    if (isFree && !differs && !this.#detector.isUnknown()) {
      this.#earlyQuery = { from, members, at: this.#settings.clock.now() };
      this.#continueAfterWait();
      return;
    }
    if (isFree) this.#sendMetadata(from, members);
    this.#actions.send(from, {
      kind: 'BootstrapAnswer',
      empty: isFree,
      otherMembers: differs ? listed : null,
    });
  }

  /** Makes the bootstrap continue as soon as the wait for an existing cluster ends, and not at the next query. */
  #continueAfterWait(): void {
    const { clock } = this.#settings;
    const leftMs = this.#detector.waitUntil - clock.now();
    if (leftMs <= 0 || this.#waitTimer.isRunning || this.#stopped) return;
    this.#waitTimer.start(Math.ceil(leftMs), () => {
      // If the timer has fired early, these calls find that the wait is not over, and the timer is set again.
      this.#continueAfterWait();
      this.#coordinator?.bootstrapIfReady();
      const query = this.#earlyQuery;
      this.#earlyQuery = null;
      // A coordinator that has stopped repeating its query may have restarted with another list. The answer does
      // not name the list, so that coordinator would take it as agreement.
      if (query !== null && clock.now() - query.at <= 2 * QUERY_INTERVAL_MS)
        this.#answer(query.from, query.members, false);
    });
  }

  /**
   * Sends this replica's metadata to the bootstrap coordinator, for the first configuration. It travels in a
   * `JoinRequest`, because `BootstrapAnswer` has no field for it.
   */
  #sendMetadata(coordinator: ReplicaId, listed: readonly BootstrapMember[]): void {
    const { self, metadata } = this.#settings;
    const address = listed.find(({ id }) => id === self.id)?.address;
    if (address === undefined || Object.keys(metadata).length === 0) return;
    this.#actions.send(coordinator, { kind: 'JoinRequest', address, metadata, lastLogIndex: 0 });
  }

  onAnswer(envelope: Envelope, answer: BootstrapAnswer): void {
    const { id } = envelope.from;
    if (answer.otherMembers === null) this.#removeList(id);
    else this.#recordList({ id, members: answer.otherMembers });
    this.#coordinator?.onAnswer(envelope, answer);
  }

  /**
   * Inspects an incoming message for what matters to the bootstrap: whether its sender belongs to an existing
   * cluster, has an empty log, or supplies its metadata.
   */
  observe(envelope: Envelope): void {
    if (this.#stopped) return;
    this.#detector.observe(envelope);
    this.#coordinator?.onMetadata(envelope);
    if (envelope.clusterId === null) return;
    if (reportsEmptyLog(envelope.message)) this.#coordinator?.onEmptyLog(envelope.from);
    this.#actions.changed();
  }

  /**
   * The differing lists of replicas that are still running. Forgetting one is safe, because a listed member
   * counts only once it has answered with the same list.
   */
  get #differing(): DifferingList[] {
    const since = this.#settings.clock.now() - REPORT_VALID_MS;
    const recent = [...this.#lists.values()].filter(({ at }) => at >= since);
    return recent.map(({ list }) => list).sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  #recordList(list: DifferingList): void {
    if (this.#stopped) return;
    this.#lists.delete(list.id);
    this.#lists.set(list.id, { list, at: this.#settings.clock.now() });
    const [oldest] = this.#lists.size > LISTS_MAX ? this.#lists.keys() : [];
    if (oldest !== undefined) this.#lists.delete(oldest);
    this.#actions.changed();
  }

  #removeList(id: NodeId): void {
    if (this.#lists.delete(id)) this.#actions.changed();
  }
}

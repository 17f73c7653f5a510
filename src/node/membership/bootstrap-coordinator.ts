import type { BootstrapWaiting, DifferingList } from '../../common/status/bootstrap.ts';
import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { GroupId, Incarnation, NodeId, ReplicaId } from '../../raft/identity.ts';
import type { Configuration, Member, Metadata } from '../../raft/membership/configuration.ts';
import { MEMBER_BYTES_MAX, memberBytes } from '../../raft/membership/membership-plan.ts';
import type { BootstrapAnswer, BootstrapMember, Envelope, Message } from '../../raft/message.ts';
import { REPORT_VALID_MS } from './peer-reports.ts';

export const QUERY_INTERVAL_MS = 200;
/**
 * How long the bootstrap coordinator trusts a member's report that its log is empty. A member that has a
 * cluster id and an empty log repeats the report, in its join requests, several times within this period.
 */
const EMPTY_LOG_REPORT_VALID_MS = 1_000;

interface CoordinatingReplica extends ReplicaId {
  readonly group: GroupId;
  readonly metadata: Metadata;
}

/** Whether both lists have the same members at the same addresses in the same order. */
export function sameList(a: readonly BootstrapMember[], b: readonly BootstrapMember[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ id, address }, position) => id === b[position]?.id && address === b[position]?.address)
  );
}

/**
 * Bootstraps a cluster on the first member of the bootstrap list. The coordinator queries the others until
 * *every one* has answered that it is empty and has the same list, and only then creates the cluster. A
 * majority is not enough: a member that does not respond may hold the cluster to which this (wiped) disk once
 * belonged, and two clusters would run under the same options. The lists must match, or two coordinators
 * could each count the same members. Because nodes that no list names may have joined since, the coordinator
 * also waits to see whether an existing cluster lists it (`ExistingClusterDetector`).
 *
 * A coordinator can lose its disk after the others have adopted its cluster id but before they have any
 * entries. That cluster has committed nothing, because a committed entry is on a majority of the list and so
 * on some member other than the coordinator. Once every other member is empty or reports an empty log, those
 * that adopted the id are released from it. Each takes a new incarnation and can take part in a new
 * bootstrap. The lost cluster can never commit anything afterwards, even if the coordinator's disk turns up
 * again, because the member identities in its only configuration never send another message.
 */
export class BootstrapCoordinator {
  readonly #members: readonly BootstrapMember[];
  readonly #self: CoordinatingReplica;
  /**
   * The application-defined metadata that the other initial members sent for the first configuration, keyed
   * by the sender's incarnation.
   */
  readonly #metadata = new Map<Incarnation, Metadata>();
  readonly #clock: Clock;
  readonly #actions: BootstrapCoordinatorActions;
  readonly #empty = new Map<NodeId, Incarnation>();
  /** The members whose last answer named another group. They cannot vote until their option is corrected. */
  readonly #inOtherGroup = new Set<NodeId>();
  /** The time at which each member last answered that it cannot take part. */
  readonly #refusedAt = new Map<NodeId, number>();
  /** The time at which each member last reported that it has a cluster id but an empty log. */
  readonly #emptyLogReportedAt = new Map<NodeId, number>();
  readonly #timer: Timer;

  constructor(
    members: readonly BootstrapMember[],
    self: CoordinatingReplica,
    clock: Clock,
    actions: BootstrapCoordinatorActions,
  ) {
    this.#timer = new Timer(clock);
    this.#members = members;
    this.#self = self;
    this.#clock = clock;
    this.#actions = actions;
  }

  start(): void {
    if (this.#bootstrapIfAllAgree()) return;
    this.#actions.changed();
    for (const { id } of this.#others()) {
      if (!this.#isReady(id)) this.#actions.send(id, { kind: 'BootstrapQuery', members: this.#members });
    }
    this.#timer.start(QUERY_INTERVAL_MS, () => this.start());
  }

  stop(): void {
    this.#timer.stop();
  }

  /** Creates the cluster now, and not at the next query, if all conditions are now met. */
  bootstrapIfReady(): void {
    if (this.#timer.isRunning && this.#bootstrapIfAllAgree()) this.stop();
  }

  onAnswer(envelope: Envelope, { empty, otherMembers }: BootstrapAnswer): void {
    const { id, incarnation } = envelope.from;
    if (!this.#timer.isRunning || !this.#others().some((member) => member.id === id)) return;
    this.#empty.delete(id);
    this.#refusedAt.delete(id);
    if (envelope.group === this.#self.group) this.#inOtherGroup.delete(id);
    else this.#inOtherGroup.add(id);
    if (!empty) this.#refusedAt.set(id, this.#clock.now());
    else if (otherMembers === null) this.#empty.set(id, incarnation);
    this.bootstrapIfReady();
  }

  /**
   * Records the metadata that a member sends to the bootstrap coordinator just before its `BootstrapAnswer`,
   * for use in the first configuration. If the message is lost, `MetadataAnnouncer` supplies the metadata
   * once there is a leader.
   */
  onMetadata({ from, message }: Envelope): void {
    if (message.kind !== 'JoinRequest' || !this.#others().some(({ id }) => id === from.id)) return;
    this.#metadata.set(from.incarnation, message.metadata);
  }

  onEmptyLog(replica: ReplicaId): void {
    const now = this.#clock.now();
    this.#emptyLogReportedAt.set(replica.id, now);
    const hasNoData = ({ id }: BootstrapMember): boolean =>
      this.#empty.has(id) ||
      now - (this.#emptyLogReportedAt.get(id) ?? Number.NEGATIVE_INFINITY) <= EMPTY_LOG_REPORT_VALID_MS;
    const others = this.#others();
    if (others.some(({ id }) => id === replica.id) && others.every(hasNoData)) this.#actions.release(replica);
  }

  /**
   * Returns the members that have not responded and those that responded that they are not empty. A member
   * with a different list counts as having responded.
   */
  waitingFor(differing: readonly DifferingList[]): Pick<BootstrapWaiting, 'unanswered' | 'notEmpty'> {
    const others = this.#others().map(({ id }) => id);
    const refuses = (id: NodeId): boolean =>
      this.#clock.now() - (this.#refusedAt.get(id) ?? Number.NEGATIVE_INFINITY) <= REPORT_VALID_MS;
    const answered = (id: NodeId): boolean =>
      this.#isReady(id) || refuses(id) || differing.some((list) => list.id === id);
    return {
      unanswered: others.filter((id) => !answered(id)),
      notEmpty: others.filter(refuses),
    };
  }

  #bootstrapIfAllAgree(): boolean {
    if (!this.#actions.mayBootstrap() || this.#others().some(({ id }) => !this.#empty.has(id))) return false;
    // A cluster in which no majority serves this group could never elect a leader, but would occupy the storages.
    if (2 * this.#inOtherGroup.size >= this.#members.length) return false;
    const voters = this.#members.map(({ id, address }): Member => {
      const isSelf = id === this.#self.id;
      const incarnation = isSelf ? this.#self.incarnation : (this.#empty.get(id) ?? '');
      const metadata = (isSelf ? this.#self.metadata : this.#metadata.get(incarnation)) ?? {};
      const includeMetadata =
        Object.keys(metadata).length > 0 && memberBytes({ address, metadata }) <= MEMBER_BYTES_MAX;
      return { id, address, incarnation, ...(includeMetadata ? { metadata } : {}) };
    });
    this.#actions.bootstrap({ id: '1.1', voters, outgoing: [], learners: [], retired: [] });
    return true;
  }

  #isReady(id: NodeId): boolean {
    return this.#empty.has(id) && !this.#inOtherGroup.has(id);
  }

  #others(): BootstrapMember[] {
    return this.#members.filter(({ id }) => id !== this.#self.id);
  }
}

export interface BootstrapCoordinatorActions {
  send(to: NodeId, message: Message): void;
  bootstrap(configuration: Configuration): void;
  /**
   * Whether the cluster may be created. False while any member has a different bootstrap list, and until it
   * is certain that no existing cluster already has this replica as a member.
   */
  mayBootstrap(): boolean;
  /**
   * Instructs a replica with an empty log to give up the id of a cluster that never started, so that it can
   * take part in a new bootstrap.
   */
  release(replica: ReplicaId): void;
  /** Called when the reasons why the bootstrap is still waiting may have changed. */
  changed(): void;
}

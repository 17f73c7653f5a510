import { MembershipRefused, Removed, Retired, StateMachineFailed } from '../../../src/common/errors.ts';
import type { Observation } from '../../../src/node/base/observation.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import {
  type Configuration,
  type Member,
  membersWithId,
} from '../../../src/raft/membership/configuration.ts';
import { isQuorum } from '../../../src/raft/membership/quorum.ts';
import { StorageRefused } from '../../../src/storage/errors.ts';
import { idsUpTo } from '../../model/scenario/checks/membership-checks.ts';
import { holdsDurableState } from '../../model/scenario/fault-traits.ts';
import type { RotPlaces, RotTarget, Scenario } from '../../model/scenario/scenario.ts';
import type { DurationRange } from '../../model/scenario/values/duration-range.ts';
import type { Violation, WorldObservation } from '../checkers/checker.ts';
import { healAll } from '../faults/active-fault.ts';
import { newcomersOf } from '../faults/membership.ts';
import type { Link, LinkDegradation, ResolvedChange, World } from '../faults/world.ts';
import { LATENCIES_PER_TIMEOUT } from './availability/healthy-quorum.ts';
import { addUntilHealed } from './fault-effects/holds.ts';
import { LostSnapshots } from './fault-effects/lost-snapshots.ts';
import { GroupView } from './group-view.ts';
import type { Machine, MachineHooks, StartupFlags } from './machine.ts';
import {
  type RemoteOperator,
  requestedChange,
  requestLeadershipTransfer,
  requestMembershipChange,
  settledConfiguration,
} from './membership/admin-calls.ts';
import { Operator } from './membership/operator.ts';
import { Supervisor } from './supervisor.ts';

/** The network links between the machines. */
export interface Links extends Pick<World, 'cut' | 'flap' | 'degrade' | 'hasRealTcp'> {
  /** Whether the link delivers nearly all messages, within the given latency. */
  isHealthy(link: Link, latencyMaxMs: number): boolean;
}

export interface ClusterOptions<AnyMachine extends Machine> {
  readonly scenario: Scenario;
  readonly nowMs: () => number;
  readonly schedule: (delayMs: number, label: string, callback: () => void) => void;
  readonly links: Links;
  readonly build: (id: NodeId, hooks: MachineHooks) => AnyMachine;
  /**
   * Called with every event that a replica reports, after the cluster has updated its record of the leader
   * and the members.
   */
  readonly observe: (replica: NodeId, observation: Observation) => void;
  /** Called when a fault crashes a machine, wipes its disk or causes bit rot on it. */
  readonly onMachineEvent: (happened: Exclude<WorldObservation, { readonly kind: 'replica' }>) => void;
  /**
   * Called when the cluster detects a violation: a membership change or a replica's `close()` took too long,
   * or a replica responded incorrectly to a membership change request.
   */
  readonly found: (violation: Violation) => void;
  /** Called when a leadership transfer fails with an undocumented error. */
  readonly failed: (error: unknown, what: string) => void;
}

export const MEMBERSHIP_TIMEOUT_MS = 20_000;
/**
 * How long a replica may take to close before the run fails, not counting the time to transfer its
 * leadership. The limit exceeds the 10 s after which `close()` itself stops waiting for unfinished work.
 */
const CLOSE_TIMEOUT_MS = 12_000;

/**
 * A set of replicas on networked machines, with the operations that faults perform on them. Used both in the
 * simulator and with real processes.
 */
export class Cluster<AnyMachine extends Machine> extends GroupView implements World {
  static readonly membership = 'membership';
  static readonly membershipWithin = 'membership-within';
  static readonly closes = 'closes';
  readonly machines: ReadonlyMap<NodeId, AnyMachine>;
  readonly #options: ClusterOptions<AnyMachine>;
  remoteOperator: RemoteOperator | null = null;
  /** Whether a replica is trying a migration, or waits for a leader that went silent during its trial. */
  awaitsTrial: (replica: NodeId) => boolean = () => false;
  readonly lostSnapshots = new LostSnapshots();
  readonly #operator: Operator;
  readonly #supervisor: Supervisor;
  /** The links of each active partition. */
  readonly #cuts: (readonly Link[])[] = [];
  /** The initial members. */
  readonly bootstrapIds: readonly NodeId[];
  /**
   * Ids that were removed from the cluster and later added again with an empty disk. A leader may have heard
   * from both the old and the new server (incarnation), so the id alone is ambiguous.
   */
  readonly #readded = new Set<NodeId>();
  /** The ids of the replicas that a membership change in progress is adding. */
  readonly #joining = new Set<NodeId>();
  /** Machines whose durable Raft state (term, vote, acknowledgements) has ever been hit by bit rot. */
  readonly #durableStateRotted = new Set<NodeId>();

  constructor(options: ClusterOptions<AnyMachine>) {
    const { scenario, nowMs, schedule, found } = options;
    const { cluster, expect } = scenario;
    const bootstrapIds = idsUpTo(cluster.replicas);
    const machineIds = idsUpTo(cluster.replicas + cluster.spares);
    super({ machineIds, bootstrapIds, nowMs, isRunning: (id) => this.machine(id).running });
    this.#options = options;
    this.bootstrapIds = bootstrapIds;
    this.machines = new Map(
      this.machineIds.map((id) => [
        id,
        options.build(
          id,
          this.hooksOf(id, () => this.#startupFlagsOf(id)),
        ),
      ]),
    );
    const reporterFor =
      (checker: string, withinMs?: number) =>
      (message: string): void =>
        found({ checker, message, atMs: this.nowMs, ...(withinMs === undefined ? {} : { withinMs }) });
    const closesWithinMs = CLOSE_TIMEOUT_MS + 2 * cluster.electionTimeout.toMs;
    const membershipWithinMs = expect.membershipWithinMs ?? MEMBERSHIP_TIMEOUT_MS;
    this.#supervisor = new Supervisor({
      mayBeNeeded: (id) => this.mayBeNeeded(id),
      machine: (id) => this.machine(id),
      kill: (id) => this.crash(id, { power: false }),
      schedule,
      closesWithinMs,
      onCloseTimeout: reporterFor(Cluster.closes, closesWithinMs),
    });
    this.#operator = new Operator({
      cluster: {
        leader: () => this.leader(),
        requestChange: (replica, change, timeoutMs) => {
          const starting = newcomersOf(change).find(
            (id) => this.#readded.has(id) && !this.#incarnationOf(id),
          );
          return starting === undefined
            ? requestMembershipChange(this.machine(replica), change, timeoutMs, (id) =>
                this.#incarnationOf(id),
              )
            : Promise.reject(new MembershipRefused('newcomer-not-heard', `${starting} is starting`));
        },
        requestRemotely: (change, { id }) =>
          newcomersOf(change).some((one) => this.#readded.has(one))
            ? null
            : (this.remoteOperator?.changeMembership(
                requestedChange(change, () => undefined),
                id,
              ) ?? null),
        localConfiguration: (replica) => this.machine(replica).node?.status() ?? null,
        settled: () => this.settled(),
      },
      nowMs,
      schedule,
      withinMs: membershipWithinMs,
      onTimeout: reporterFor(Cluster.membershipWithin, membershipWithinMs),
      onWrongAnswer: reporterFor(Cluster.membership),
    });
  }

  /** The time since the start of the run: virtual time in the simulator, and real time on real processes. */
  get nowMs(): number {
    return this.#options.nowMs();
  }

  /**
   * Starts the initial members, which bootstrap the cluster. The other machines stay down until a membership
   * change adds them.
   */
  start(): void {
    for (const id of this.bootstrapIds) this.machine(id).start();
  }

  machine(id: NodeId): AnyMachine {
    const machine = this.machines.get(id);
    if (machine === undefined) throw new RangeError(`there is no machine ${id}`);
    return machine;
  }

  /**
   * Returns the leader's committed configuration, or null if there is no leader or a membership change is in
   * progress.
   */
  settled(): Configuration | null {
    const leader = this.leader();
    return leader === null ? null : settledConfiguration(this.machine(leader));
  }

  /**
   * Whether the scenario explains why a replica stopped with this error, so that the stop is not a violation.
   * That is the case if:
   * - the replica was asked to close;
   * - an injected fault made its state machine throw;
   * - a membership change removed it, or is adding it and may have to be retried (docs/reference/errors.md);
   * - bit rot forces it to rejoin as a new server at its next start.
   */
  mayStop(machine: NodeId, error: unknown): boolean {
    if (error === null) return this.#supervisor.isClosing(machine);
    if (error instanceof StateMachineFailed) return this.machine(machine).hasThrown && followsThrow(error);
    if (error instanceof Removed) return this.#supervisor.isLeaving(machine) || this.#joining.has(machine);
    return this.#isRetiredByRot(machine, error);
  }

  /** Reports a violation if the observation shows a replica stopping without a legitimate reason. */
  checkStop(machine: NodeId, observation: Observation): void {
    if (observation.kind !== 'stopped' || this.mayStop(machine, observation.error)) return;
    const { error } = observation;
    const message = `${machine} stopped: ${error instanceof Error ? error.message : String(error)}`;
    this.#options.found({ checker: 'no-failure', message, atMs: this.nowMs });
  }

  isHealthy({ id, incarnation, address }: Member): boolean {
    const machine = this.machine(id);
    return machine.address === address && machine.healthyIncarnation === incarnation && !this.awaitsTrial(id);
  }

  get leaderAppliesSlowly(): boolean {
    const leader = this.leader();
    return leader !== null && (!this.machine(leader).appliesAtFullSpeed || this.awaitsTrial(leader));
  }

  /**
   * Whether the links between two machines are healthy in both directions. The latency each way may be at
   * most a quarter of the election timeout, which leaves time for a request, its response and one retry.
   */
  areConnected(one: NodeId, other: NodeId, toleratedMs = 0): boolean {
    const latencyMaxMs = Math.max(
      toleratedMs,
      this.#options.scenario.cluster.electionTimeout.fromMs / LATENCIES_PER_TIMEOUT,
    );
    const { links } = this.#options;
    return (
      links.isHealthy({ from: one, to: other }, latencyMaxMs) &&
      links.isHealthy({ from: other, to: one }, latencyMaxMs)
    );
  }

  cut(links: readonly Link[]): () => void {
    return healAll([this.#options.links.cut(links), addUntilHealed(this.#cuts, links)]);
  }

  /** Whether a leader is running, and no partition separates it from a quorum of running replicas. */
  get leaderHasQuorum(): boolean {
    const leader = this.leader();
    if (leader === null || this.configuration === null) return false;
    return isQuorum(this.configuration, ({ id }) => this.reaches(leader, id));
  }

  /** Whether `other` is `one` itself, or is running with no partition between them. */
  reaches(one: NodeId, other: NodeId): boolean {
    const separates = ({ from, to }: Link): boolean =>
      (from === one && to === other) || (from === other && to === one);
    return one === other || (this.machine(other).running && !this.#cuts.flat().some(separates));
  }

  flap(links: readonly Link[], turn: DurationRange): () => void {
    return this.#options.links.flap(links, turn);
  }

  get hasRealTcp(): boolean {
    return this.#options.links.hasRealTcp === true;
  }

  degrade(links: readonly Link[], degradation: LinkDegradation): () => void {
    return this.#options.links.degrade(links, degradation);
  }

  /**
   * Causes bit rot on a replica's disk. In a cluster of several members, does nothing before the first
   * commit: the disk may hold the only copy of the log's first entry (the initial configuration), which no
   * peer could then repair.
   */
  rotDisk(replica: NodeId, what: RotTarget, places: RotPlaces): boolean {
    if (this.bootstrapIds.length > 1 && !this.hasCommitted) return false;
    const damagedCount = this.machine(replica).rotDisk(what, places);
    if (damagedCount === 0) return false;
    if (holdsDurableState(what)) this.#durableStateRotted.add(replica);
    if (what === 'snapshots' && places === 'missing-file') this.lostSnapshots.onFileDeleted(replica);
    this.#options.onMachineEvent({ atMs: this.nowMs, replica, kind: 'rotted', what, places: damagedCount });
    return true;
  }

  transferLeadership(replica: NodeId): void {
    const leader = this.leader();
    const transfer = leader === null ? null : requestLeadershipTransfer(this.machine(leader), replica);
    transfer?.catch((error: unknown) => this.#options.failed(error, `a leadership transfer to ${replica}`));
  }

  crash(replica: NodeId, options: { readonly power: boolean }): void {
    this.machine(replica).crash(options);
    this.ended(replica);
    this.#options.onMachineEvent({ atMs: this.nowMs, replica, kind: 'crashed', power: options.power });
    this.#supervisor.ended(replica);
  }

  wipe(replica: NodeId, { joins } = { joins: false }): void {
    this.crash(replica, { power: false });
    this.machine(replica).wipeDisk();
    // Make the wiped replica join instead of bootstrap only if another member has a non-empty log. Otherwise
    // there is no cluster to join.
    const hasLog = (id: NodeId): boolean => (this.machine(id).node?.status().lastIndex ?? 0) > 0;
    if (joins && this.members.some((id) => id !== replica && hasLog(id))) this.#joinMembers(replica);
    this.#options.onMachineEvent({ atMs: this.nowMs, replica, kind: 'wiped' });
  }

  /**
   * Gives a replica a new address from its next start on. Like a real operator, it also configures the
   * replica to contact the other members (its `seeds`) when it starts, if there are any.
   */
  move(replica: NodeId): void {
    this.machine(replica).move();
    if (this.configuration !== null && this.members.some((id) => id !== replica)) this.#joinMembers(replica);
  }

  close(replica: NodeId): void {
    this.#supervisor.close(replica);
  }

  restart(replica: NodeId): void {
    this.#supervisor.start(replica);
  }

  keepDown(replica: NodeId): () => void {
    return this.#supervisor.keepDown(replica);
  }

  changeMembership(change: ResolvedChange, onOver: () => void): void {
    for (const id of newcomersOf(change)) {
      // This id was removed earlier and is being added again. Wipe its disk, because a removed replica's
      // directory cannot be reused (docs/internals/identity.md), and have it join through the current voters, because
      // the members it knew may have left.
      if (this.#supervisor.unmarkLeaving(id)) {
        this.wipe(id);
        this.machine(id).setStartupFlags(() => ({ seeds: this.replicas }));
        this.#readded.add(id);
      }
      this.#joining.add(id);
      this.restart(id);
    }
    const leavers = [...change.remove, ...change.replace.map(({ id }) => id)];
    for (const id of leavers) this.#supervisor.markLeaving(id);
    this.#operator.change(change, (supersededBy) => {
      for (const id of newcomersOf(change)) this.#joining.delete(id);
      for (const id of leavers) {
        const stays = supersededBy !== undefined && membersWithId(supersededBy, id).length > 0;
        if (stays) this.#supervisor.unmarkLeaving(id);
        else this.#supervisor.stopRemoved(id);
      }
      onOver();
    });
  }

  protected hooksOf(name: NodeId, flags: () => StartupFlags): MachineHooks {
    return {
      flags,
      observe: (observation) => this.#onObservation(name, observation),
      onOpenFailed: () => this.#supervisor.killAndRestart(name),
    };
  }

  #joinMembers(replica: NodeId): void {
    this.machine(replica).setStartupFlags(() => ({ seeds: this.members.filter((id) => id !== replica) }));
  }

  /**
   * Returns how a replica starts. The initial members bootstrap the cluster; any other replica asks the
   * current voters (its `seeds`) to admit it.
   */
  #startupFlagsOf(id: NodeId): StartupFlags {
    return this.bootstrapIds.includes(id) ? { members: this.bootstrapIds } : { seeds: this.replicas };
  }

  /**
   * Returns the current incarnation of a replica that was removed and added again, which distinguishes it
   * from the earlier server with the same id. Returns undefined for any other replica, and for one that is
   * still starting.
   */
  #incarnationOf(id: NodeId): string | undefined {
    return this.#readded.has(id) ? this.machine(id).node?.status().incarnation : undefined;
  }

  #onObservation(replica: NodeId, observation: Observation): void {
    this.observe(replica, observation);
    this.lostSnapshots.observe(replica, 'default', observation);
    // The state of another build may lack `stall`.
    if (observation.kind === 'step' && observation.state.stall?.diskNearlyFull)
      this.machine(replica).effects.note('disk-full');
    // Restart a stopped replica in a separate event, so that it can first finish reporting its own events to
    // the observer.
    if (observation.kind === 'stopped' && this.#needsRestart(replica, observation.error)) {
      this.#options.schedule(0, `${replica} ends`, () => this.#supervisor.killAndRestart(replica));
    }
    this.#options.observe(replica, observation);
  }

  /**
   * Whether the replica stopped with an expected error that requires a process restart: one caused by an
   * injected fault or by an abandoned membership change.
   */
  #needsRestart(machine: NodeId, error: unknown): boolean {
    const requiresRestart =
      error instanceof StateMachineFailed ||
      this.#isRetiredByRot(machine, error) ||
      (error instanceof Removed && this.#joining.has(machine));
    return requiresRestart && this.mayStop(machine, error) && this.machines.has(machine);
  }

  #isRetiredByRot(machine: NodeId, error: unknown): boolean {
    // Rot between the opening of a node's storage and that of its log is only refused. The next start must quarantine it.
    const isRefused =
      error instanceof StorageRefused &&
      error.lostPromises !== null &&
      (this.#options.scenario.cluster.groups ?? 1) === 1;
    if ((error instanceof Retired || isRefused) && this.#durableStateRotted.has(machine)) return true;
    return this.lostSnapshots.explains(machine, error);
  }
}

/** The other reasons report lost data or a wrong configuration, which a throwing state machine cannot cause. */
const followsThrow = ({ reason }: StateMachineFailed): boolean => reason.endsWith('-failed');

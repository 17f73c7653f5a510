import type { Clock, TimerHandle } from '../platform/clock.ts';
import type { GroupId, NodeId, ReplicaId } from '../raft/identity.ts';
import type { HostWord } from '../raft/message.ts';
import { type IdleState, isSameIdleState } from '../raft/quiescence.ts';
import type { RestingReplica } from '../transport/contract.ts';
import {
  encodeHostHeartbeat,
  type HostHeartbeatBody,
  parseHostHeartbeat,
  type QuiescentGroups,
} from './host-heartbeat.ts';

interface LedGroup {
  readonly still: IdleState;
  readonly members: readonly NodeId[];
  /**
   * The number of ticks (heartbeat intervals) for which the group has been idle at the same log position and
   * with the same members.
   */
  ticks: number;
}

interface FollowedGroup {
  readonly leader: NodeId;
  readonly still: IdleState;
}

interface ReceivedHeartbeat extends HostHeartbeatBody {
  readonly from: ReplicaId;
  readonly sequence: number;
  readonly body: Uint8Array;
  readonly atTick: number;
}

export interface QuiescenceActions {
  /** Returns the replicas that are open on this host. */
  replicas(): ReadonlyMap<GroupId, RestingReplica>;
  send(to: NodeId, heartbeat: HostWord): void;
}

/**
 * Keeps idle groups quiescent, so that they send no heartbeats of their own. One host-to-host heartbeat, sent
 * at the normal heartbeat interval, replaces those of all groups that the two hosts share (raft/quiescence.ts).
 *
 * A host heartbeat lists the idle groups that the sender leads, and the groups in which it is a quiescent
 * follower of the receiver. A leader is quiescent for as long as all its live members list the group, and a
 * follower for as long as its leader lists it. A host that receives nothing from another for an election
 * timeout wakes the groups that depend on it. Heartbeats may therefore be lost, and a failed host need not be
 * announced.
 */
export class QuiescenceCoordinator {
  readonly #clock: Clock;
  readonly #actions: QuiescenceActions;
  readonly #led = new Map<GroupId, LedGroup>();
  readonly #followed = new Map<GroupId, FollowedGroup>();
  readonly #received = new Map<NodeId, ReceivedHeartbeat>();
  /**
   * The groups to examine at the next heartbeat tick: those that are active, and idle (quiescent) ones that
   * may have to wake. Other quiescent groups are skipped for as long as every other host keeps sending an
   * unchanged heartbeat.
   */
  readonly #groupsToCheck = new Set<GroupId>();
  /**
   * True if the next tick must check every group for whether it should suspend or resume its Raft heartbeats,
   * because another host's heartbeat or the tick interval has changed.
   */
  #needsFullCheck = false;
  /**
   * The encoded heartbeat to send to each host, cached between ticks. Null if the lists of idle groups have
   * changed and must be encoded again.
   */
  #bodies: Map<NodeId, Uint8Array> | null = null;
  #timer: TimerHandle | null = null;
  /**
   * The time between ticks, at which this host sends its heartbeats to other hosts. It is the shortest
   * heartbeat interval of any open group.
   */
  #intervalMs = Number.POSITIVE_INFINITY;
  /**
   * The longest time for which any quiescent group tolerates missing heartbeats from another host before it
   * wakes. This is the largest `electionTimeoutMinMs` of the open groups.
   */
  #timeoutMs = 0;
  /**
   * The number of heartbeat intervals (ticks) processed so far. The silence of another host is measured in
   * ticks, not clock time: after a pause of this process, that host's heartbeats are still waiting to be
   * read, and it must not appear to have failed.
   */
  #ticks = 0;

  constructor(clock: Clock, actions: QuiescenceActions) {
    this.#clock = clock;
    this.#actions = actions;
  }

  /**
   * Called when a group is opened or closed. Starts or stops tracking whether the group is idle, and
   * recomputes the tick interval from the open groups.
   */
  watch(group: GroupId): void {
    this.#groupsToCheck.add(group);
    this.#actions
      .replicas()
      .get(group)
      ?.onStirred(() => this.#groupsToCheck.add(group));
    const replicas = [...this.#actions.replicas().values()];
    this.#intervalMs = Math.min(...replicas.map(({ heartbeatIntervalMs }) => heartbeatIntervalMs));
    this.#timeoutMs = Math.max(0, ...replicas.map(({ electionTimeoutMinMs }) => electionTimeoutMinMs));
    // Opening or closing a group may change the tick interval. Every group's timeout for missing heartbeats
    // is counted in ticks, so all groups must be checked again.
    this.#needsFullCheck = true;
    if (this.#timer === null) this.#arm();
  }

  stop(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  /**
   * Schedules the next tick, which checks for idle groups and sends this host's heartbeats. Ticks repeat
   * until no group is open.
   */
  #arm(): void {
    const intervalMs = this.#intervalMs;
    if (intervalMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#clock.setTimer(intervalMs, () => {
      this.#timer = null;
      this.#tick(intervalMs);
      this.#arm();
    });
  }

  onHeartbeat(from: ReplicaId, { sequence, body }: HostWord): void {
    const last = this.#received.get(from.id);
    // Drop duplicate and reordered heartbeats. Sequence numbers are compared only within one incarnation of
    // the sender, because a host that lost its disk gets a new incarnation and starts counting again.
    if (last?.from.incarnation === from.incarnation) {
      const isOld = last.from.boot === from.boot ? sequence <= last.sequence : from.boot < last.from.boot;
      if (isOld) return;
    }
    const isSame = last !== undefined && Buffer.compare(last.body, body) === 0;
    const heartbeat = isSame ? last : parseHostHeartbeat(body);
    if (heartbeat === null) return;
    this.#needsFullCheck ||= !isSame;
    const { led, followed } = heartbeat;
    // Copy the heartbeat's body before storing it. The received bytes are a view into a larger buffer, which
    // the view would keep alive.
    const kept = isSame ? last.body : Uint8Array.from(body);
    this.#received.set(from.id, { led, followed, from, sequence, body: kept, atTick: this.#ticks });
  }

  #tick(intervalMs: number): void {
    this.#ticks += 1;
    const replicas = this.#actions.replicas();
    if (this.#needsFullCheck || this.#isAnyHostLate(intervalMs)) {
      for (const group of replicas.keys()) this.#groupsToCheck.add(group);
    }
    // If the tick interval changed after this tick was scheduled, this tick still computes the groups'
    // heartbeat timeouts from the old interval, so check all groups again at the next tick.
    this.#needsFullCheck = intervalMs !== this.#intervalMs;
    for (const group of this.#groupsToCheck) {
      const replica = replicas.get(group);
      if (replica === undefined) this.#removeGroup(group);
      else this.#checkGroup(group, replica, intervalMs);
      if (replica === undefined || replica.rests) this.#groupsToCheck.delete(group);
    }
    if (this.#groupsToCheck.size > 0) this.#takeOffers(replicas);
    this.#sendHeartbeats();
  }

  /**
   * Whether some host's heartbeats have been missing for so long that a quiescent group may have to wake at
   * this tick. A host that has been silent beyond the longest timeout is ignored, because all groups that
   * relied on it have already woken.
   */
  #isAnyHostLate(intervalMs: number): boolean {
    const last = timeoutTicksOf(this.#timeoutMs, intervalMs) + 1;
    for (const host of this.#received.keys()) {
      const missedTicks = this.#ticksSinceHeartbeat(host);
      if (missedTicks > TIMEOUT_TICKS_MIN && missedTicks <= last) return true;
    }
    return false;
  }

  #checkGroup(group: GroupId, replica: RestingReplica, intervalMs: number): void {
    const timeoutTicks = timeoutTicksOf(replica.electionTimeoutMinMs, intervalMs);
    if (this.#followed.has(group)) this.#checkFollower(group, replica, timeoutTicks, intervalMs);
    else this.#checkLeader(group, replica, timeoutTicks, intervalMs);
  }

  #checkLeader(group: GroupId, replica: RestingReplica, timeoutTicks: number, intervalMs: number): void {
    const known = this.#led.get(group);
    const mayQuiesce = (led: LedGroup): boolean =>
      led.members.every((member) =>
        isSameIdleState(this.#listedBy('followed', member, timeoutTicks)?.get(group), led.still),
      );
    if (replica.rests) {
      if (known !== undefined && mayQuiesce(known)) return;
      const missedTicks = Math.max(
        0,
        ...(known?.members ?? []).map((member) => this.#ticksSinceHeartbeat(member)),
      );
      replica.wake(Math.min(missedTicks, timeoutTicks) * intervalMs);
      this.#removeGroup(group);
      return;
    }
    const offer = replica.offer();
    if (offer === null) {
      if (known !== undefined) this.#removeGroup(group);
    } else if (known === undefined || !isSameOffer(known, offer)) {
      if (known !== undefined) this.#removeGroup(group);
      if (offer.members.length > 0) this.#led.set(group, { ticks: 0, ...offer });
    } else {
      known.ticks += 1;
      if (known.ticks === IDLE_TICKS) this.#bodies = null;
      if (known.ticks > IDLE_TICKS && mayQuiesce(known)) replica.rest();
    }
  }

  #checkFollower(group: GroupId, replica: RestingReplica, timeoutTicks: number, intervalMs: number): void {
    const known = this.#followed.get(group);
    if (known === undefined) return;
    const { leader, still } = known;
    if (replica.rests && isSameIdleState(this.#listedBy('led', leader, timeoutTicks)?.get(group), still))
      return;
    this.#removeGroup(group);
    replica.wake(Math.min(this.#ticksSinceHeartbeat(leader), timeoutTicks) * intervalMs);
  }

  #takeOffers(replicas: ReadonlyMap<GroupId, RestingReplica>): void {
    for (const [leader, { led, atTick }] of this.#received) {
      // A leader's host lists idle groups in its heartbeat to ask their followers to stop expecting Raft
      // heartbeats. Act on that list only if it arrived since the previous tick: the last heartbeat of a
      // failed host stays in `#received`, and must not make its groups quiescent again.
      if (atTick < this.#ticks - 1) continue;
      for (const [group, still] of led) {
        if (this.#followed.has(group) || !replicas.get(group)?.restUnder(leader, still)) continue;
        this.#followed.set(group, { leader, still });
        this.#bodies = null;
      }
    }
  }

  #removeGroup(group: GroupId): void {
    this.#led.delete(group);
    this.#followed.delete(group);
    this.#bodies = null;
  }

  /**
   * Returns the idle groups that `host` listed as led or followed (according to `field`) in its last
   * heartbeat, or undefined if none has arrived within `timeoutTicks`.
   */
  #listedBy(field: keyof HostHeartbeatBody, host: NodeId, timeoutTicks: number): QuiescentGroups | undefined {
    return this.#ticksSinceHeartbeat(host) <= timeoutTicks ? this.#received.get(host)?.[field] : undefined;
  }

  #ticksSinceHeartbeat(host: NodeId): number {
    return this.#ticks - (this.#received.get(host)?.atTick ?? -Infinity);
  }

  #sendHeartbeats(): void {
    this.#bodies ??= this.#bodiesByHost();
    for (const [host, body] of this.#bodies) {
      // Send host-to-host heartbeats only rarely to a peer that sends none back. That peer may be a
      // standalone node or run an earlier release, and then has no use for them.
      const isResponsive = this.#ticksSinceHeartbeat(host) <= UNRESPONSIVE_TICKS;
      if (isResponsive || this.#ticks % UNRESPONSIVE_TICKS === 0)
        this.#actions.send(host, { kind: 'HostWord', sequence: this.#ticks, body });
    }
    // Another host keeps a shared group quiescent only while this host's heartbeats list that group. If the
    // other host still lists groups but this host has none left to list for it, send an empty heartbeat. The
    // other host then sees that its groups are no longer listed, and wakes them without waiting for a
    // timeout.
    for (const [host, { led, followed }] of this.#received) {
      const dependsOnThisHost =
        led.size + followed.size > 0 && this.#ticksSinceHeartbeat(host) <= UNRESPONSIVE_TICKS;
      if (dependsOnThisHost && !this.#bodies.has(host))
        this.#actions.send(host, { kind: 'HostWord', sequence: this.#ticks, body: EMPTY_BODY });
    }
  }

  #bodiesByHost(): Map<NodeId, Uint8Array> {
    const heartbeats = new Map<NodeId, Record<keyof HostHeartbeatBody, Map<GroupId, IdleState>>>();
    const addGroup = (
      field: keyof HostHeartbeatBody,
      host: NodeId,
      group: GroupId,
      still: IdleState,
    ): void => {
      const heartbeat = heartbeats.get(host) ?? { led: new Map(), followed: new Map() };
      heartbeat[field].set(group, still);
      heartbeats.set(host, heartbeat);
    };
    for (const [group, { members, still, ticks }] of this.#led) {
      if (ticks >= IDLE_TICKS) for (const member of members) addGroup('led', member, group, still);
    }
    for (const [group, { leader, still }] of this.#followed) addGroup('followed', leader, group, still);
    return new Map([...heartbeats].map(([host, heartbeat]) => [host, encodeHostHeartbeat(heartbeat)]));
  }
}

function isSameOffer(
  one: Pick<LedGroup, 'still' | 'members'>,
  other: Pick<LedGroup, 'still' | 'members'>,
): boolean {
  return isSameIdleState(one.still, other.still) && one.members.join(' ') === other.members.join(' ');
}

/**
 * Converts an election timeout to the number of ticks for which another host's heartbeats may be missing
 * before a quiescent group wakes.
 */
function timeoutTicksOf(electionTimeoutMinMs: number, intervalMs: number): number {
  return Math.max(TIMEOUT_TICKS_MIN, Math.floor(electionTimeoutMinMs / intervalMs));
}

const TIMEOUT_TICKS_MIN = 2;
const EMPTY_BODY = encodeHostHeartbeat({ led: new Map(), followed: new Map() });
/**
 * The number of ticks (heartbeat intervals) for which a group must be idle before its leader offers to
 * suspend the group's heartbeats.
 */
const IDLE_TICKS = 10;
/**
 * If another host has sent no heartbeat for this many ticks, heartbeats to it are slowed to one per this many
 * ticks.
 */
const UNRESPONSIVE_TICKS = 20;

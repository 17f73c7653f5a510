import type { Clock } from '../platform/clock.ts';
import { Timer } from '../platform/timer.ts';
import type { GroupId, NodeId, ReplicaId } from '../raft/identity.ts';
import type { HostWord } from '../raft/message.ts';
import { type IdleState, isSameIdleState } from '../raft/quiescence.ts';
import type { RestingReplica } from '../transport/contract.ts';
import {
  type HostHeartbeatBody,
  IncomingHeartbeat,
  OutgoingHeartbeats,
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

interface ReceivedHeartbeat {
  readonly from: ReplicaId;
  readonly sequence: number;
  readonly lists: IncomingHeartbeat;
  readonly atTick: number;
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
  readonly #send: (to: NodeId, heartbeat: HostWord) => void;
  readonly #replicas = new Map<GroupId, RestingReplica>();
  /** The number of open groups that have each `heartbeatIntervalMs`, and each `electionTimeoutMinMs`. */
  readonly #intervals = new Map<number, number>();
  readonly #timeouts = new Map<number, number>();
  readonly #led = new Map<GroupId, LedGroup>();
  readonly #followed = new Map<GroupId, FollowedGroup>();
  readonly #received = new Map<NodeId, ReceivedHeartbeat>();
  /**
   * The groups to examine at the next heartbeat tick: those that are active, and idle (quiescent) ones that
   * may have to wake. Other quiescent groups are skipped for as long as the other hosts keep listing them.
   */
  readonly #groupsToCheck = new Set<GroupId>();
  readonly #outgoing = new OutgoingHeartbeats();
  readonly #timer: Timer;
  /**
   * The time between ticks, at which this host sends its heartbeats to other hosts. It is the shortest
   * heartbeat interval of any open group.
   */
  #intervalMs = Number.POSITIVE_INFINITY;
  /** The interval that the previous tick used. */
  #lastIntervalMs = 0;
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

  constructor(clock: Clock, send: (to: NodeId, heartbeat: HostWord) => void) {
    this.#timer = new Timer(clock);
    this.#send = send;
  }

  /** Starts tracking whether a newly opened group is idle. */
  watch(group: GroupId, replica: RestingReplica): void {
    this.#replicas.set(group, replica);
    this.#groupsToCheck.add(group);
    replica.onStirred(() => this.#groupsToCheck.add(group));
    this.#countTimeouts(replica, 1);
    if (!this.#timer.isRunning) this.#arm();
  }

  /** Forgets a closed group. The next heartbeats no longer list it, which wakes its other replicas. */
  unwatch(group: GroupId): void {
    const replica = this.#replicas.get(group);
    if (replica === undefined) return;
    replica.onStirred(() => {});
    this.#replicas.delete(group);
    this.#groupsToCheck.delete(group);
    this.#unlist(group);
    this.#countTimeouts(replica, -1);
  }

  /**
   * Wakes the groups that went idle without `peer`, which has just connected. Otherwise that member would learn of its
   * leader only by campaigning, after an election timeout. Waking is always safe, because it only resumes heartbeats.
   */
  onConnected(peer: NodeId, sharedGroups: readonly GroupId[]): void {
    for (const group of sharedGroups) {
      const led = this.#led.get(group);
      if (led === undefined || led.members.includes(peer)) continue;
      this.#unlist(group);
      this.#groupsToCheck.add(group);
      this.#replicas.get(group)?.wake(0);
    }
  }

  stop(): void {
    this.#timer.stop();
  }

  #countTimeouts({ heartbeatIntervalMs, electionTimeoutMinMs }: RestingReplica, by: 1 | -1): void {
    this.#intervalMs = count(this.#intervals, heartbeatIntervalMs, by).reduce(
      (a, b) => Math.min(a, b),
      Infinity,
    );
    this.#timeoutMs = count(this.#timeouts, electionTimeoutMinMs, by).reduce((a, b) => Math.max(a, b), 0);
  }

  /**
   * Schedules the next tick, which checks for idle groups and sends this host's heartbeats. Ticks repeat
   * until no group is open.
   */
  #arm(): void {
    const intervalMs = this.#intervalMs;
    if (intervalMs === Number.POSITIVE_INFINITY) return;
    this.#timer.start(intervalMs, () => {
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
    const lists = last?.lists ?? new IncomingHeartbeat();
    const unlisted = lists.update(body);
    if (unlisted === null) return;
    for (const group of unlisted) if (this.#replicas.has(group)) this.#groupsToCheck.add(group);
    this.#received.set(from.id, { from, sequence, lists, atTick: this.#ticks });
  }

  #tick(intervalMs: number): void {
    this.#ticks += 1;
    // Timeouts for missing heartbeats are counted in ticks, so a new interval changes those of all groups.
    if (intervalMs !== this.#lastIntervalMs || this.#isAnyHostLate(intervalMs)) {
      for (const group of this.#replicas.keys()) this.#groupsToCheck.add(group);
    }
    this.#lastIntervalMs = intervalMs;
    for (const group of this.#groupsToCheck) {
      const replica = this.#replicas.get(group);
      if (replica !== undefined) this.#checkGroup(group, replica, intervalMs);
      if (replica === undefined || replica.rests) this.#groupsToCheck.delete(group);
    }
    this.#takeOffers();
    this.#sendHeartbeats();
    this.#forgetSilentHosts(intervalMs);
  }

  /** Drops the last heartbeat of each host that has been silent for so long that no group relies on it. */
  #forgetSilentHosts(intervalMs: number): void {
    const ticksMax = timeoutTicksOf(this.#timeoutMs, intervalMs) + 2 * UNRESPONSIVE_TICKS;
    for (const host of this.#received.keys()) {
      if (this.#ticksSinceHeartbeat(host) > ticksMax) this.#received.delete(host);
    }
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
      this.#unlist(group);
      return;
    }
    const offer = replica.offer();
    if (offer === null) {
      this.#unlist(group);
    } else if (known === undefined || !isSameOffer(known, offer)) {
      this.#unlist(group);
      this.#led.set(group, { ticks: 0, ...offer });
    } else {
      known.ticks += 1;
      if (known.ticks === IDLE_TICKS)
        for (const member of known.members) this.#outgoing.list(member, 'led', group, known.still);
      if (known.ticks > IDLE_TICKS && mayQuiesce(known)) replica.rest();
    }
  }

  #checkFollower(group: GroupId, replica: RestingReplica, timeoutTicks: number, intervalMs: number): void {
    const known = this.#followed.get(group);
    if (known === undefined) return;
    const { leader, still } = known;
    if (replica.rests && isSameIdleState(this.#listedBy('led', leader, timeoutTicks)?.get(group), still))
      return;
    this.#unlist(group);
    replica.wake(Math.min(this.#ticksSinceHeartbeat(leader), timeoutTicks) * intervalMs);
  }

  #takeOffers(): void {
    for (const [leader, { lists, atTick }] of this.#received) {
      const { led } = lists;
      // A leader's host lists idle groups in its heartbeat to ask their followers to stop expecting Raft
      // heartbeats. Act on that list only if it arrived since the previous tick: the last heartbeat of a
      // failed host stays in `#received`, and must not make its groups quiescent again.
      if (atTick < this.#ticks - 1) continue;
      // Every group that is awake is in `#groupsToCheck`, so search whichever collection is smaller.
      for (const group of led.size < this.#groupsToCheck.size ? led.keys() : this.#groupsToCheck) {
        const still = led.get(group);
        if (still === undefined || this.#followed.has(group)) continue;
        if (!this.#replicas.get(group)?.restUnder(leader, still)) continue;
        this.#unlist(group);
        this.#followed.set(group, { leader, still });
        this.#outgoing.list(leader, 'followed', group, still);
      }
    }
  }

  /** Takes a group out of this host's heartbeats, and restarts the count of its idle ticks. */
  #unlist(group: GroupId): void {
    for (const member of this.#led.get(group)?.members ?? []) this.#outgoing.unlist(member, 'led', group);
    const followed = this.#followed.get(group);
    if (followed !== undefined) this.#outgoing.unlist(followed.leader, 'followed', group);
    this.#led.delete(group);
    this.#followed.delete(group);
  }

  /**
   * Returns the idle groups that `host` listed as led or followed (according to `field`) in its last
   * heartbeat, or undefined if none has arrived within `timeoutTicks`.
   */
  #listedBy(field: keyof HostHeartbeatBody, host: NodeId, timeoutTicks: number): QuiescentGroups | undefined {
    return this.#ticksSinceHeartbeat(host) <= timeoutTicks
      ? this.#received.get(host)?.lists[field]
      : undefined;
  }

  #ticksSinceHeartbeat(host: NodeId): number {
    return this.#ticks - (this.#received.get(host)?.atTick ?? -Infinity);
  }

  #sendHeartbeats(): void {
    for (const host of this.#outgoing.hosts()) {
      // Send host-to-host heartbeats only rarely to a peer that sends none back. That peer may be a
      // standalone node, which has no use for them.
      const isResponsive = this.#ticksSinceHeartbeat(host) <= UNRESPONSIVE_TICKS;
      if (isResponsive || this.#ticks % UNRESPONSIVE_TICKS === 0)
        this.#send(host, { kind: 'HostWord', sequence: this.#ticks, body: this.#outgoing.bodyFor(host) });
    }
    // Another host keeps a shared group quiescent only while this host's heartbeats list that group. If the
    // other host still lists groups but this host has none left to list for it, send an empty heartbeat. The
    // other host then sees that its groups are no longer listed, and wakes them without waiting for a
    // timeout.
    for (const [host, { lists }] of this.#received) {
      const dependsOnThisHost =
        lists.led.size + lists.followed.size > 0 && this.#ticksSinceHeartbeat(host) <= UNRESPONSIVE_TICKS;
      if (dependsOnThisHost && !this.#outgoing.has(host))
        this.#send(host, { kind: 'HostWord', sequence: this.#ticks, body: this.#outgoing.bodyFor(host) });
    }
  }
}

/** Adds or subtracts one occurrence of `value`, and returns the distinct values that remain. */
function count(counts: Map<number, number>, value: number, by: 1 | -1): number[] {
  const total = (counts.get(value) ?? 0) + by;
  if (total > 0) counts.set(value, total);
  else counts.delete(value);
  return [...counts.keys()];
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

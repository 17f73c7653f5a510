import type { Clock, TimerHandle } from '../doors/clock.ts';
import type { GroupId, NodeId, ReplicaId } from '../raft/identity.ts';
import type { HostWord } from '../raft/message.ts';
import { isSameStillness, type Stillness } from '../raft/rest.ts';
import type { RestingReplica } from '../transport/contract.ts';
import { encodeWord, parseWord, type Resting, type Word } from './host-word.ts';

interface Led {
  readonly still: Stillness;
  readonly members: readonly NodeId[];
  /** The number of ticks for which the group has been idle in this state. */
  ticks: number;
}

interface Followed {
  readonly leader: NodeId;
  readonly still: Stillness;
}

interface Heard extends Word {
  readonly from: ReplicaId;
  readonly sequence: number;
  readonly body: Uint8Array;
  readonly atTick: number;
}

export interface SilenceActions {
  /** Returns the replicas that are open on this host. */
  replicas(): ReadonlyMap<GroupId, RestingReplica>;
  send(to: NodeId, word: HostWord): void;
}

/**
 * Keeps idle groups quiescent, so that they send no heartbeats of their own. One host-to-host heartbeat, sent
 * at the normal heartbeat interval, replaces those of all groups that the two hosts share (raft/rest.ts).
 *
 * A host heartbeat lists the idle groups that the sender leads, and the groups in which it is a quiescent
 * follower of the receiver. A leader is quiescent for as long as all its live members list the group, and a
 * follower for as long as its leader lists it. A host that receives nothing from another for an election
 * timeout wakes the groups that depend on it. Heartbeats may therefore be lost, and a failed host need not be
 * announced.
 */
export class Silence {
  readonly #clock: Clock;
  readonly #actions: SilenceActions;
  readonly #led = new Map<GroupId, Led>();
  readonly #followed = new Map<GroupId, Followed>();
  readonly #heard = new Map<NodeId, Heard>();
  /**
   * The groups that are awake or may have to wake. The others are not checked while every host keeps sending
   * the same heartbeat.
   */
  readonly #stirring = new Set<GroupId>();
  /**
   * True if all groups must be checked at the next tick, because a host's heartbeat or the tick interval has
   * changed.
   */
  #hasNews = false;
  /** The cached heartbeat body for each host, or null if the bodies must be rebuilt. */
  #bodies: Map<NodeId, Uint8Array> | null = null;
  #timer: TimerHandle | null = null;
  /** The tick interval, which is the shortest heartbeat interval of any group. */
  #intervalMs = Number.POSITIVE_INFINITY;
  /** The longest time for which any group tolerates missing heartbeats from a host. */
  #patienceMs = 0;
  /**
   * The number of ticks so far. Timeouts are counted in ticks, not clock time: after a pause of this process,
   * other hosts' heartbeats are waiting to be read, and those hosts must not appear to have failed.
   */
  #ticks = 0;

  constructor(clock: Clock, actions: SilenceActions) {
    this.#clock = clock;
    this.#actions = actions;
  }

  /** Called when a group is opened or closed. */
  watch(group: GroupId): void {
    this.#stirring.add(group);
    this.#actions
      .replicas()
      .get(group)
      ?.onStirred(() => this.#stirring.add(group));
    const replicas = [...this.#actions.replicas().values()];
    this.#intervalMs = Math.min(...replicas.map(({ heartbeatIntervalMs }) => heartbeatIntervalMs));
    this.#patienceMs = Math.max(0, ...replicas.map(({ electionTimeoutMinMs }) => electionTimeoutMinMs));
    // Timeouts are counted in ticks, and the tick interval may have changed.
    this.#hasNews = true;
    if (this.#timer === null) this.#arm();
  }

  stop(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  /** Schedules the next tick. Ticks repeat until no group is open. */
  #arm(): void {
    const intervalMs = this.#intervalMs;
    if (intervalMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#clock.setTimer(intervalMs, () => {
      this.#timer = null;
      this.#tick(intervalMs);
      this.#arm();
    });
  }

  hear(from: ReplicaId, { sequence, body }: HostWord): void {
    const last = this.#heard.get(from.id);
    // Compare sequence numbers only within one incarnation. A host that lost its disk starts counting again.
    if (last?.from.incarnation === from.incarnation) {
      const isOld = last.from.boot === from.boot ? sequence <= last.sequence : from.boot < last.from.boot;
      if (isOld) return;
    }
    const isSame = last !== undefined && Buffer.compare(last.body, body) === 0;
    const word = isSame ? last : parseWord(body);
    if (word === null) return;
    this.#hasNews ||= !isSame;
    const { led, followed } = word;
    // Copy the body, because the received bytes are a view into a larger buffer.
    const kept = isSame ? last.body : Uint8Array.from(body);
    this.#heard.set(from.id, { led, followed, from, sequence, body: kept, atTick: this.#ticks });
  }

  #tick(intervalMs: number): void {
    this.#ticks += 1;
    const replicas = this.#actions.replicas();
    if (this.#hasNews || this.#isAnyHostLate(intervalMs)) {
      for (const group of replicas.keys()) this.#stirring.add(group);
    }
    // If this tick was scheduled with an outdated interval, check all groups again at the next one.
    this.#hasNews = intervalMs !== this.#intervalMs;
    for (const group of this.#stirring) {
      const replica = replicas.get(group);
      if (replica === undefined) this.#forget(group);
      else this.#look(group, replica, intervalMs);
      if (replica === undefined || replica.rests) this.#stirring.delete(group);
    }
    if (this.#stirring.size > 0) this.#takeOffers(replicas);
    this.#speak();
  }

  /**
   * Whether some group's timeout for a host may expire at this tick. After the longest timeout, no quiescent
   * group depends on that host any more.
   */
  #isAnyHostLate(intervalMs: number): boolean {
    const last = patienceOf(this.#patienceMs, intervalMs) + 1;
    for (const host of this.#heard.keys()) {
      const unheard = this.#unheardTicks(host);
      if (unheard > PATIENCE_MIN && unheard <= last) return true;
    }
    return false;
  }

  #look(group: GroupId, replica: RestingReplica, intervalMs: number): void {
    const patience = patienceOf(replica.electionTimeoutMinMs, intervalMs);
    if (this.#followed.has(group)) this.#follow(group, replica, patience, intervalMs);
    else this.#lead(group, replica, patience, intervalMs);
  }

  #lead(group: GroupId, replica: RestingReplica, patience: number, intervalMs: number): void {
    const known = this.#led.get(group);
    const mayRest = (led: Led): boolean =>
      led.members.every((member) =>
        isSameStillness(this.#said('followed', member, patience)?.get(group), led.still),
      );
    if (replica.rests) {
      if (known !== undefined && mayRest(known)) return;
      const unheard = Math.max(0, ...(known?.members ?? []).map((member) => this.#unheardTicks(member)));
      replica.wake(Math.min(unheard, patience) * intervalMs);
      this.#forget(group);
      return;
    }
    const offer = replica.offer();
    if (offer === null) {
      if (known !== undefined) this.#forget(group);
    } else if (known === undefined || !isSameOffer(known, offer)) {
      if (known !== undefined) this.#forget(group);
      if (offer.members.length > 0) this.#led.set(group, { ticks: 0, ...offer });
    } else {
      known.ticks += 1;
      if (known.ticks === IDLE_TICKS) this.#bodies = null;
      if (known.ticks > IDLE_TICKS && mayRest(known)) replica.rest();
    }
  }

  #follow(group: GroupId, replica: RestingReplica, patience: number, intervalMs: number): void {
    const known = this.#followed.get(group);
    if (known === undefined) return;
    const { leader, still } = known;
    if (replica.rests && isSameStillness(this.#said('led', leader, patience)?.get(group), still)) return;
    this.#forget(group);
    replica.wake(Math.min(this.#unheardTicks(leader), patience) * intervalMs);
  }

  #takeOffers(replicas: ReadonlyMap<GroupId, RestingReplica>): void {
    for (const [leader, { led, atTick }] of this.#heard) {
      // Accept only offers received since the previous tick, because a failed host's last heartbeat stays on
      // record.
      if (atTick < this.#ticks - 1) continue;
      for (const [group, still] of led) {
        if (this.#followed.has(group) || !replicas.get(group)?.restUnder(leader, still)) continue;
        this.#followed.set(group, { leader, still });
        this.#bodies = null;
      }
    }
  }

  #forget(group: GroupId): void {
    this.#led.delete(group);
    this.#followed.delete(group);
    this.#bodies = null;
  }

  /**
   * Returns the groups that a host listed in its last heartbeat, or undefined if that heartbeat is too old.
   */
  #said(what: keyof Word, host: NodeId, patience: number): Resting | undefined {
    return this.#unheardTicks(host) <= patience ? this.#heard.get(host)?.[what] : undefined;
  }

  #unheardTicks(host: NodeId): number {
    return this.#ticks - (this.#heard.get(host)?.atTick ?? -Infinity);
  }

  #speak(): void {
    this.#bodies ??= this.#wordsByHost();
    for (const [host, body] of this.#bodies) {
      // Send only rarely to a peer that sends no host heartbeats. It may be a standalone node or run an
      // earlier release.
      const isThere = this.#unheardTicks(host) <= SILENT_TICKS;
      if (isThere || this.#ticks % SILENT_TICKS === 0)
        this.#actions.send(host, { kind: 'HostWord', sequence: this.#ticks, body });
    }
    // Send an empty heartbeat to a host that still depends on this one, so that it wakes its groups without
    // waiting for a timeout.
    for (const [host, { led, followed }] of this.#heard) {
      const counts = led.size + followed.size > 0 && this.#unheardTicks(host) <= SILENT_TICKS;
      if (counts && !this.#bodies.has(host))
        this.#actions.send(host, { kind: 'HostWord', sequence: this.#ticks, body: NOTHING });
    }
  }

  #wordsByHost(): Map<NodeId, Uint8Array> {
    const words = new Map<NodeId, Record<keyof Word, Map<GroupId, Stillness>>>();
    const list = (what: keyof Word, host: NodeId, group: GroupId, still: Stillness): void => {
      const word = words.get(host) ?? { led: new Map(), followed: new Map() };
      word[what].set(group, still);
      words.set(host, word);
    };
    for (const [group, { members, still, ticks }] of this.#led) {
      if (ticks >= IDLE_TICKS) for (const member of members) list('led', member, group, still);
    }
    for (const [group, { leader, still }] of this.#followed) list('followed', leader, group, still);
    return new Map([...words].map(([host, word]) => [host, encodeWord(word)]));
  }
}

function isSameOffer(one: Pick<Led, 'still' | 'members'>, other: Pick<Led, 'still' | 'members'>): boolean {
  return isSameStillness(one.still, other.still) && one.members.join(' ') === other.members.join(' ');
}

/** Converts an election timeout to the number of ticks for which a host's heartbeat may be missing. */
function patienceOf(electionTimeoutMinMs: number, intervalMs: number): number {
  return Math.max(PATIENCE_MIN, Math.floor(electionTimeoutMinMs / intervalMs));
}

const PATIENCE_MIN = 2;
const NOTHING = encodeWord({ led: new Map(), followed: new Map() });
/** The number of ticks for which a group must be idle before it is quiesced. */
const IDLE_TICKS = 10;
/** A host that has sent nothing for this many ticks is sent a heartbeat only once in this many ticks. */
const SILENT_TICKS = 20;

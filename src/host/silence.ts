import type { Clock, TimerHandle } from '../doors/clock.ts';
import type { GroupId, NodeId, ReplicaId } from '../raft/identity.ts';
import type { HostWord } from '../raft/message.ts';
import { isSameStillness, type Stillness } from '../raft/rest.ts';
import type { RestingReplica } from '../transport/contract.ts';
import { encodeWord, parseWord, type Resting, type Word } from './host-word.ts';

interface Led {
  readonly still: Stillness;
  readonly members: readonly NodeId[];
  /** For how many ticks it has been idle like this. */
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
  /** The replicas that are open here. */
  replicas(): ReadonlyMap<GroupId, RestingReplica>;
  send(to: NodeId, word: HostWord): void;
}

/**
 * Idle groups send no heartbeats. One word from host to host, as often as a heartbeat, stands for those of all groups that both have
 * a replica of (raft/rest.ts).
 *
 * It lists the groups that its sender would lead in silence, and those in which it rests under the receiver. A leader rests when all
 * members that are there list its group, and as long as they do; a follower, as long as its leader lists it. Who hears nothing for an election timeout
 * wakes whatever rested on that. So a word may be lost, and nobody has to say that somebody is gone.
 */
export class Silence {
  readonly #clock: Clock;
  readonly #actions: SilenceActions;
  readonly #led = new Map<GroupId, Led>();
  readonly #followed = new Map<GroupId, Followed>();
  readonly #heard = new Map<NodeId, Heard>();
  /** Groups that do not rest, or may not any more. The others are not looked at while all hosts go on saying the same. */
  readonly #stirring = new Set<GroupId>();
  /** Since the last tick a host has said something else than before. */
  #hasNews = false;
  /** What each host is told, until that changes. */
  #bodies: Map<NodeId, Uint8Array> | null = null;
  #timer: TimerHandle | null = null;
  /** The shortest between two heartbeats of any group. */
  #intervalMs = Number.POSITIVE_INFINITY;
  /** The longest for which any group bears the silence of a host. */
  #patienceMs = 0;
  /** Time is counted in them: after a pause of this process the words of others wait to be read, and nobody was silent. */
  #ticks = 0;

  constructor(clock: Clock, actions: SilenceActions) {
    this.#clock = clock;
    this.#actions = actions;
  }

  /** Called when the group was opened or closed. */
  watch(group: GroupId): void {
    this.#stirring.add(group);
    this.#actions
      .replicas()
      .get(group)
      ?.onStirred(() => this.#stirring.add(group));
    const replicas = [...this.#actions.replicas().values()];
    this.#intervalMs = Math.min(...replicas.map(({ heartbeatIntervalMs }) => heartbeatIntervalMs));
    this.#patienceMs = Math.max(0, ...replicas.map(({ electionTimeoutMinMs }) => electionTimeoutMinMs));
    // Patience is counted in ticks, which may be of another length now.
    this.#hasNews = true;
    if (this.#timer === null) this.#arm();
  }

  stop(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  /** It goes on by itself until no group is open. */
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
    // Another incarnation lost its disk, and counts anew.
    if (last?.from.incarnation === from.incarnation) {
      const isOld = last.from.boot === from.boot ? sequence <= last.sequence : from.boot < last.from.boot;
      if (isOld) return;
    }
    const isSame = last !== undefined && Buffer.compare(last.body, body) === 0;
    const word = isSame ? last : parseWord(body);
    if (word === null) return;
    this.#hasNews ||= !isSame;
    const { led, followed } = word;
    // What arrives is a view of something larger.
    const kept = isSame ? last.body : Uint8Array.from(body);
    this.#heard.set(from.id, { led, followed, from, sequence, body: kept, atTick: this.#ticks });
  }

  #tick(intervalMs: number): void {
    this.#ticks += 1;
    const replicas = this.#actions.replicas();
    if (this.#hasNews || this.#isAnyHostLate(intervalMs)) {
      for (const group of replicas.keys()) this.#stirring.add(group);
    }
    // A tick that was set before the interval changed says nothing of those after it.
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

  /** Whether the patience of some group may run out with this tick. Later nothing rests on that host any more. */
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
      // Of this tick: who is gone goes on offering.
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

  /** undefined: nothing, for too long. */
  #said(what: keyof Word, host: NodeId, patience: number): Resting | undefined {
    return this.#unheardTicks(host) <= patience ? this.#heard.get(host)?.[what] : undefined;
  }

  #unheardTicks(host: NodeId): number {
    return this.#ticks - (this.#heard.get(host)?.atTick ?? -Infinity);
  }

  #speak(): void {
    this.#bodies ??= this.#wordsByHost();
    for (const [host, body] of this.#bodies) {
      // It may be no host at all, but a node by itself, or of an earlier release.
      const isThere = this.#unheardTicks(host) <= SILENT_TICKS;
      if (isThere || this.#ticks % SILENT_TICKS === 0)
        this.#actions.send(host, { kind: 'HostWord', sequence: this.#ticks, body });
    }
    // Whoever counts on this host has to hear that there is nothing any more, and not to wait in vain.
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

/** In ticks. */
function patienceOf(electionTimeoutMinMs: number, intervalMs: number): number {
  return Math.max(PATIENCE_MIN, Math.floor(electionTimeoutMinMs / intervalMs));
}

const PATIENCE_MIN = 2;
const NOTHING = encodeWord({ led: new Map(), followed: new Map() });
/** So long a group is idle before it falls silent. */
const IDLE_TICKS = 10;
/** Whoever has not spoken for so long is told something only as often. */
const SILENT_TICKS = 20;

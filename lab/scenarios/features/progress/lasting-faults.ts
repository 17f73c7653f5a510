import { messageOf } from '../../../../src/platform/thrown-value.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { isQuorum } from '../../../../src/raft/membership/quorum.ts';
import { priorityOfMember, specOfMember } from '../../../model/scenario/member-settings.ts';
import { EveryCallServed } from '../../../worlds/checkers/liveness/every-call.ts';
import { isQuorumEnough, serviceChecker } from '../../../worlds/checkers/liveness/service-obligations.ts';
import { SteadyMajority } from '../../../worlds/world/availability/steady-majority.ts';
import type { Leadership } from '../../../worlds/world/group-view.ts';
import type { CheckedGroup, MajorityHooks, OwedCall } from '../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import type { ObservedReplicas } from '../../../worlds/world/stage.ts';

/** A violation of this expectation is reported as one of `serviceChecker`. */
export const majorityServes = 'majority-serves-within';

/** The check gives up once there has been no healthy majority for this many election timeouts, plus the time of a restart. */
const ABSENT_TIMEOUTS_MAX = 3;
const RESTART_MS = 1000;
/** The check gives up after this many changes of the majority or the faults. */
const PERIODS_MAX = 8;
/** The pauses within a round of calls add up to this many election timeouts. */
const ROUND_TIMEOUTS = 2;
/** A majority replaces a leader that has failed within this many election timeouts. */
const REPLACEMENT_TIMEOUTS = 3;

/**
 * Makes one call after another on the healthy majority of a group, while the faults of the other members stay. Safety runs
 * heal everything before they ask for progress, and so cannot find a minority that holds the majority up (TigerBeetle's
 * liveness mode).
 */
export class LastingFaults {
  readonly majority: SteadyMajority;
  readonly #run: SimulatedRun;
  readonly #group: CheckedGroup;
  readonly #hooks: readonly MajorityHooks[];
  readonly #electionTimeoutMs: number;
  /** The positions in `#groups` of those whose preferred leader has failed. */
  readonly #excusedGroups = new Set<number>();
  /** The positions of those whose preferred leader has returned. */
  readonly #returnedGroups = new Set<number>();

  constructor(run: SimulatedRun, group: CheckedGroup) {
    this.#run = run;
    this.#group = group;
    this.#hooks = group.drivers.flatMap(({ majority }) => majority ?? []);
    this.#electionTimeoutMs = group.scenario.cluster.electionTimeout.toMs;
    this.majority = new SteadyMajority(group.replicas, {
      nowMs: () => this.#nowMs,
      changeTimes: () => [
        ...run.faultTimes(),
        ...group.drivers.flatMap(({ disruptedAtMs = [] }) => disruptedAtMs),
      ],
      isHealthy: (machine) => this.#hooks.every((hooks) => hooks.isHealthy?.(machine) !== false),
    });
  }

  async check(settlesWithinMs: number): Promise<void> {
    const { scenario, clients } = this.#group;
    if (!isQuorumEnough(scenario, clients.history.operations)) return;
    if (this.#hooks.some((hooks) => hooks.needsAllMembers?.())) return;
    clients.isPaused = true;
    for (const hooks of this.#hooks) hooks.lightenLoad?.();
    for (let periods = 0; periods < PERIODS_MAX && (await this.#findsMajority()); periods += 1)
      if (await this.#checkPeriod(settlesWithinMs)) break;
    clients.isPaused = false;
  }

  async #findsMajority(): Promise<boolean> {
    const untilMs = this.#nowMs + RESTART_MS + ABSENT_TIMEOUTS_MAX * this.#electionTimeoutMs;
    do await this.#sleep(this.#electionTimeoutMs / 4);
    while (this.majority.members.length === 0 && this.#nowMs < untilMs);
    return this.majority.members.length > 0;
  }

  /**
   * Returns false if the members' health or the faults changed before there was a verdict. If single links are cut, an
   * election can change the majority. The period then continues, or leaders that keep deposing each other would escape it.
   */
  async #checkPeriod(settlesWithinMs: number): Promise<boolean> {
    const { sameHealthSinceMs } = this.majority;
    const judge = new EveryCallServed(
      { settlesWithinMs, electionTimeoutMs: this.#electionTimeoutMs },
      this.#nowMs,
    );
    let { members } = this.majority;
    let calls = this.#callsOn(members);
    do {
      for (const call of calls) {
        const beganAtMs = this.#nowMs;
        const troubles = await this.#troublesDuring(
          call,
          (ROUND_TIMEOUTS * this.#electionTimeoutMs) / calls.length,
        );
        this.majority.sample();
        if (this.majority.sameHealthSinceMs !== sameHealthSinceMs) return false;
        const [why] = troubles.flatMap(({ what, atMs }) => judge.onTrouble(what, atMs, this.#nowMs) ?? []);
        if (why !== undefined) return this.#report(why, { members, beganAtMs, settlesWithinMs });
        if (this.majority.members === members) continue;
        members = this.majority.members;
        calls = this.#callsOn(members);
        break;
      }
    } while (!judge.onRoundEnded(this.#nowMs, this.#hasFittestLeaders(members)));
    this.#run.examined.add(serviceChecker).add(majorityServes);
    return true;
  }

  /** Reports a violation. Returns false if a new transition explains the disruption, so that a new period begins instead. */
  async #report(
    why: string,
    {
      members,
      beganAtMs,
      settlesWithinMs,
    }: { members: readonly NodeId[]; beganAtMs: number; settlesWithinMs: number },
  ): Promise<boolean> {
    const atMs = this.#nowMs;
    if (this.#returnsToPreferredLeader(members, beganAtMs)) return false;
    if (await this.#replacesPreferredLeader(members, beganAtMs)) return false;
    const message = `while the other faults stayed, the healthy majority ${members.join(', ')} ${why}`;
    this.#group.found({ checker: serviceChecker, message, atMs, withinMs: settlesWithinMs });
    return true;
  }

  /**
   * Whether a member with slow links led a group for its priority at `sinceMs`, and the majority soon replaces it. Such a member
   * can lose its quorum at any time (docs/reference/guarantees.md#progress). It then waits longer for the leadership than this
   * check lasts, so each group has that excuse only once.
   */
  async #replacesPreferredLeader(members: readonly NodeId[], sinceMs: number): Promise<boolean> {
    const led = [...this.#groups.entries()].filter(([at, { leaderships }]) => {
      const latest = leaderships.findLast(({ atMs }) => atMs <= sinceMs);
      return (
        latest !== undefined && this.#isPreferred(latest.replica, members) && !this.#excusedGroups.has(at)
      );
    });
    if (led.length === 0) return false;
    await this.#sleep(REPLACEMENT_TIMEOUTS * this.#electionTimeoutMs);
    const replaced = led.filter(([, { leaderships }]) =>
      leaderships.some(({ replica, atMs }) => atMs > sinceMs && members.includes(replica)),
    );
    for (const [at] of replaced) this.#excusedGroups.add(at);
    return replaced.length > 0;
  }

  /**
   * Whether a group has handed its leadership back to such a member since `sinceMs`. If that member has failed only shortly before the
   * time to settle has ended, it returns just after it. Its next wait is longer, so each group has this excuse only once too.
   */
  #returnsToPreferredLeader(members: readonly NodeId[], sinceMs: number): boolean {
    const returned = this.#groups.findIndex(
      ({ leaderships }, at) =>
        !this.#returnedGroups.has(at) &&
        leaderships.some(({ replica, atMs }) => atMs > sinceMs && this.#isPreferred(replica, members)),
    );
    if (returned >= 0) this.#returnedGroups.add(returned);
    return returned >= 0;
  }

  /** Whether a member has a higher priority than all of the majority, and slow links to them. */
  #isPreferred(id: NodeId, members: readonly NodeId[]): boolean {
    const { cluster } = this.#run;
    const isSlowFrom = (one: NodeId): boolean => cluster.reaches(one, id) && !cluster.areConnected(one, id);
    return members.every((one) => this.#priorityOf(id) > this.#priorityOf(one) && isSlowFrom(one));
  }

  #callsOn(members: readonly NodeId[]): OwedCall[] {
    return this.#hooks.flatMap((hooks) => hooks.callsOn?.(members, this.#fastestOf(members)) ?? []);
  }

  /** Makes a call and pauses. Returns its failure, if any, and the elections in that time. */
  async #troublesDuring(
    { name, make }: OwedCall,
    pauseMs: number,
  ): Promise<{ what: string; atMs: number }[]> {
    const { members } = this.majority;
    const beganAtMs = this.#nowMs;
    const failure = await make().then(
      () => [],
      (error: unknown) => [{ what: `failed ${name} (${messageOf(error)})`, atMs: beganAtMs }],
    );
    await this.#sleep(pauseMs);
    const elections = this.#electedSince(beganAtMs, members).map(({ replica, term, atMs }) => ({
      what: `elected ${replica} in term ${term}`,
      atMs,
    }));
    return this.#isLedWithout(members) ? elections : [...failure, ...elections];
  }

  /**
   * Whether the leader is cut off from one of these members, but reaches a quorum, whose members need not reach each
   * other. Such a leader rightly stays, and calls that cannot reach it fail (docs/reference/guarantees.md#progress).
   */
  #isLedWithout(members: readonly NodeId[]): boolean {
    const { replicas } = this.#group;
    const leader = replicas.leader();
    if (leader === null || replicas.configuration === null) return false;
    const isReached = (id: NodeId): boolean => this.#run.cluster.reaches(leader, id);
    return !members.every(isReached) && isQuorum(replicas.configuration, ({ id }) => isReached(id));
  }

  get #groups(): Pick<ObservedReplicas, 'leader' | 'leaderships'>[] {
    return [this.#group.replicas, ...this.#hooks.flatMap((hooks) => hooks.groups?.() ?? [])];
  }

  /**
   * A leader whose disk fills loses its leadership (docs/reference/disk-space.md), and a tight disk can fill at any time. So
   * an election that moves leadership from such a disk into the majority does not count. One that moves it back does.
   */
  #electedSince(sinceMs: number, members: readonly NodeId[]): Leadership[] {
    const isTight = (id: NodeId): boolean =>
      !members.includes(id) && this.#run.cluster.machine(id).device.isLimited;
    const leavesTightDisk = ({ replica }: Leadership, before: Leadership | undefined): boolean =>
      before !== undefined && isTight(before.replica) && members.includes(replica);
    return this.#groups.flatMap(({ leaderships }) =>
      leaderships.filter((one, at) => one.atMs > sinceMs && !leavesTightDisk(one, leaderships[at - 1])),
    );
  }

  /**
   * A member that applies more slowly than the leader falls behind under overload, and fails its own calls until it has
   * caught up (docs/reference/overload.md#backlogs). So after an overload, only the fastest members owe their own calls.
   */
  #fastestOf(members: readonly NodeId[]): readonly NodeId[] {
    if (this.#group.scenario.workload.overload === null) return members;
    return members.filter((id) => members.every((other) => this.#applyMsOf(id) <= this.#applyMsOf(other)));
  }

  #hasFittestLeaders(members: readonly NodeId[]): boolean {
    const { replicas } = this.#group;
    const { cluster } = this.#run;
    const isFittest = (leader: NodeId): boolean =>
      members.includes(leader) &&
      !cluster.machine(leader).device.isLimited &&
      replicas.replicas.every(
        (id) =>
          this.#priorityOf(leader) >= this.#priorityOf(id) && this.#applyMsOf(leader) <= this.#applyMsOf(id),
      );
    return this.#groups.every((group) => {
      const leader = group.leader();
      return leader !== null && isFittest(leader);
    });
  }

  #applyMsOf(id: NodeId): number {
    return specOfMember(this.#group.scenario.cluster, id).applyLatency?.toMs ?? 0;
  }

  #priorityOf(id: NodeId): number {
    return priorityOfMember(this.#group.scenario.cluster, id);
  }

  get #nowMs(): number {
    return this.#run.cluster.nowMs;
  }

  #sleep(ms: number): Promise<void> {
    return this.#run.simulation.sleep(Math.ceil(1000 * ms));
  }
}

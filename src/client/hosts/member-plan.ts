import type { GroupId, NodeId } from '../../raft/identity.ts';
import {
  isMember,
  type Member,
  members,
  membersWithId,
  REPLACES,
} from '../../raft/membership/configuration.ts';
import {
  type GroupLayout,
  healthOf,
  isDrained,
  isLeaving,
  isMoveTarget,
  type Layout,
  NO_MEMBER,
  whyUnavailable,
} from './layout.ts';
import { Plan } from './plan.ts';

/** Whether a host's factory has declined a group. */
export type Declines = (host: NodeId, group: GroupId) => boolean;

/**
 * Plans moves that spread each group's voters over the zones, then moves that give all hosts the same number of
 * replicas, give or take one, as far as the zones allow, and the steps that finish
 * earlier operations. It moves as few replicas as possible, and takes time linear in the number of groups.
 *
 * No new move is planned while a host is down. Its share is unknown, so the moves might have to be undone.
 */
export function planRebalance(layout: Layout, declines: Declines): Plan {
  const planner = new MemberPlanner(layout, declines, null);
  const { plan } = planner;
  for (const group of layout.groups) planner.tidy(group);
  plan.requireAnswers(layout.hosts);
  if (layout.up.size === layout.hosts.length) planner.spread();
  return plan;
}

/** Plans the steps that give every group `count` voters. A group that cannot get all of them stays as it is. */
export function planResize(layout: Layout, declines: Declines, count: number, mayShrink: boolean): Plan {
  const planner = new MemberPlanner(layout, declines, null, count);
  for (const group of layout.groups) {
    if (!planner.tidy(group)) continue;
    if (group.configuration.voters.length <= count) planner.grow(group);
    else if (mayShrink) planner.shrink(group);
    else planner.plan.addProblem(group, `it has more than ${count} voters`);
  }
  // A host that is down may have groups of which no other host knows.
  planner.plan.requireAnswers(layout.hosts);
  return planner.plan;
}

/**
 * Plans moves that leave the host `from` without replicas. They go to `to`, or to the least loaded host if `to`
 * is null or is a member already. If both are the same host, it gets back the replicas that it has lost.
 */
export function planEvacuation(layout: Layout, declines: Declines, from: NodeId, to: NodeId | null): Plan {
  const planner = new MemberPlanner(layout, declines, from === to ? null : from);
  if (to !== null && layout.up.get(to)?.acceptsGroups !== true) {
    const why = layout.up.has(to) ? 'has no `groups` factory' : 'is not among the hosts that answer';
    planner.plan.problems.push({ group: null, message: `${to} ${why}` });
    return planner.plan;
  }
  if (to !== null && isDrained(layout.up.get(to))) {
    planner.plan.problems.push({ group: null, message: `${to} is drained; release it first` });
    return planner.plan;
  }
  planner.plan.requireGroupsOf(from, layout);
  for (const group of layout.groups) {
    if (!group.copies.has(from) && membersWithId(group.configuration, from).length === 0) continue;
    if (planner.tidy(group, from === to ? from : null) && from !== to) planner.evacuate(group, from, to);
  }
  return planner.plan;
}

class MemberPlanner {
  readonly plan = new Plan();
  readonly #layout: Layout;
  readonly #declines: Declines;
  /** The number of voters that each group should have, or 0 if it should keep its number. */
  readonly #size: number;
  /** The host that is being emptied, if any. */
  readonly #leaving: NodeId | null;
  /** The hosts that can receive replicas. */
  readonly #targets: readonly NodeId[];
  /** The hosts of each group, and the number of replicas of each host, once the planned moves are done. */
  readonly #hostsOf = new Map<GroupLayout, Set<NodeId>>();
  readonly #votersOf = new Map<GroupLayout, Set<NodeId>>();
  readonly #loads = new Map<NodeId, number>();
  /** The groups whose members may be moved. */
  readonly #movable: GroupLayout[] = [];

  constructor(layout: Layout, declines: Declines, leaving: NodeId | null, size = 0) {
    this.#layout = layout;
    this.#size = size;
    this.#declines = declines;
    this.#leaving = leaving;
    this.#targets = [...layout.up.values()]
      .filter((host) => host.acceptsGroups && host.id !== leaving && !isDrained(host))
      .map(({ id }) => id);
    for (const group of layout.groups) {
      const { voters, learners } = group.configuration;
      const hosts = new Set([...voters, ...learners.filter((one) => !isMoveTarget(one))].map(({ id }) => id));
      this.#hostsOf.set(group, hosts);
      this.#votersOf.set(group, new Set(voters.map(({ id }) => id)));
      for (const id of hosts) this.#loads.set(id, this.#load(id) + 1);
    }
  }

  /**
   * Plans the steps that finish what interrupted operations and lost disks have left of a group.
   *
   * @param approved - A host that the operator has declared to have lost its data.
   * @returns Whether the group's members may be moved in this plan.
   */
  tidy(group: GroupLayout, approved: NodeId | null = null): boolean {
    const why = whyUnavailable(group);
    const isOpening = group.clusterIds.length === 1 && this.#openMembers(group, approved);
    if (why !== null) this.plan.addProblem(group, why);
    const pending = group.configuration.learners.filter(isMoveTarget);
    if (why !== null || isOpening) {
      // The group's moves will be finished later, and must not be made up for with other groups meanwhile.
      for (const learner of pending) this.#resume(group, learner);
      return false;
    }
    for (const host of group.copies.keys()) {
      if (membersWithId(group.configuration, host).length === 0)
        this.plan.add(group, { kind: 'delete', group: group.name, host });
    }
    for (const { id } of group.configuration.voters.filter(isLeaving))
      this.plan.add(group, { kind: 'cancel', group: group.name, host: id });
    for (const learner of pending) {
      const from = this.#resume(group, learner);
      if (from === null) this.plan.add(group, { kind: 'cancel', group: group.name, host: learner.id });
      else if (from === NO_MEMBER) this.plan.add(group, { kind: 'add', group: group.name, host: learner.id });
      else this.plan.add(group, { kind: 'move', group: group.name, from, to: learner.id });
    }
    this.#movable.push(group);
    return true;
  }

  evacuate(group: GroupLayout, from: NodeId, preferred: NodeId | null): void {
    if (!this.#hosts(group).has(from)) return;
    const fitting = this.#candidates(group, from);
    const to = fitting.find((id) => id === preferred) ?? fitting[0];
    if (to === undefined)
      this.plan.addProblem(group, `no other host can take the replica of ${from}; add a host`);
    else this.#move(group, from, to);
  }

  grow(group: GroupLayout): void {
    const missing = this.#size - this.#voters(group).size;
    const { length } = this.#candidates(group);
    if (length < missing) {
      this.plan.addProblem(
        group,
        `it needs ${missing} more voters, but ${length} hosts can take one; add a host`,
      );
      return;
    }
    for (let added = 0; added < missing; added += 1) {
      const [host = ''] = this.#candidates(group);
      this.#count(group, NO_MEMBER, host);
      this.plan.add(group, { kind: 'add', group: group.name, host });
    }
  }

  /** Removes unreliable voters first, so that no configuration on the way is worse than the last. */
  shrink(group: GroupLayout): void {
    const voters = this.#voters(group);
    const unhealthy = healthOf(group).problems.map(({ member }) => member.id);
    const isUnreliable = (id: NodeId): boolean =>
      unhealthy.includes(id) || isDrained(this.#layout.up.get(id));
    if ([...voters].filter((id) => !isUnreliable(id)).length <= this.#size / 2) {
      this.plan.addProblem(group, 'too few of the remaining voters would be healthy and not drained');
      return;
    }
    while (voters.size > this.#size) {
      const [host = ''] = [...voters].sort(
        (a, b) =>
          Number(isUnreliable(b)) - Number(isUnreliable(a)) ||
          this.#votersInZone(group, b) - this.#votersInZone(group, a) ||
          this.#load(b) - this.#load(a),
      );
      voters.delete(host);
      this.#loads.set(host, this.#load(host) - 1);
      this.plan.add(group, { kind: 'remove', group: group.name, host });
    }
  }

  /** Spreads the voters over the zones, and then moves replicas from the fullest host to the emptiest one that fits. */
  spread(): void {
    for (const group of this.#movable)
      for (const from of [...this.#voters(group)].sort((a, b) => this.#load(b) - this.#load(a))) {
        const others = this.#votersInZone(group, from, from);
        const [to] = others === 0 ? [] : this.#candidates(group, from);
        if (to !== undefined && this.#votersInZone(group, to, from) < others) this.#move(group, from, to);
      }
    const replicas = new Map(this.#targets.map((id): [NodeId, GroupLayout[]] => [id, []]));
    // Followers come first, because moving a leader takes an additional leadership transfer.
    for (const isLeader of [false, true])
      for (const group of this.#movable)
        for (const id of this.#hosts(group))
          if ((group.leader === id) === isLeader) replicas.get(id)?.push(group);
    // Each pair of hosts goes through the source's replicas only once.
    const cursors = new Map<string, number>();
    const moveOne = (from: NodeId, to: NodeId): boolean => {
      const groups = replicas.get(from) ?? [];
      const pair = `${from} ${to}`;
      let at = cursors.get(pair) ?? 0;
      let group = groups[at];
      while (group !== undefined && !this.#mayMove(group, from, to)) group = groups[++at];
      cursors.set(pair, at);
      if (group !== undefined) this.#move(group, from, to);
      return group !== undefined;
    };
    const hosts = [...this.#targets];
    while (hosts.length > 1) {
      hosts.sort((a, b) => this.#load(a) - this.#load(b));
      const fullest = hosts.at(-1) ?? '';
      if (!hosts.some((to) => this.#load(fullest) - this.#load(to) >= 2 && moveOne(fullest, to))) hosts.pop();
    }
  }

  /** Plans to open or readmit the members that are not running on their hosts. Returns whether there are any. */
  #openMembers(group: GroupLayout, approved: NodeId | null): boolean {
    const { name, configuration, copies, isSettled } = group;
    const before = this.plan.size;
    const listed = members(configuration).filter((member) => !isMoveTarget(member));
    for (const host of new Set(listed.map(({ id }) => id))) {
      if (!this.#targets.includes(host)) continue;
      const copy = copies.get(host);
      if (copy?.replica) {
        if (!isSettled || isMember(configuration, { id: host, incarnation: copy.incarnation })) continue;
        if (host === approved) this.plan.add(group, { kind: 'readmit', group: name, host });
        else this.plan.addProblem(group, `${host} lost its data, and has not been readmitted yet`);
      } else if (this.#declines(host, name)) {
        this.plan.addProblem(group, `${host} is a member, but its \`groups\` factory declines the group`);
      } else if (copy !== undefined || isSettled) this.plan.add(group, { kind: 'open', group: name, host });
    }
    return this.plan.size > before;
  }

  /** Counts an interrupted move as planned if it can be finished. Returns the host that it empties, or null. */
  #resume(group: GroupLayout, learner: Member): NodeId | null {
    const { id: to, metadata, incarnation } = learner;
    const from = metadata?.[REPLACES] ?? '';
    const isIntact = group.copies.get(to)?.incarnation === incarnation;
    // The move must not take the last free host from a group that has to leave another one.
    const isInTheWay = this.#leaving !== null && from !== this.#leaving;
    const isWanted =
      from === NO_MEMBER ? this.#voters(group).size < this.#size : this.#hosts(group).has(from);
    const isPossible = isWanted && this.#targets.includes(to) && this.#fits(group, to);
    if (!isIntact || isInTheWay || !isPossible) return null;
    this.#count(group, from, to);
    return from;
  }

  #move(group: GroupLayout, from: NodeId, to: NodeId): void {
    this.#count(group, from, to);
    this.plan.add(group, { kind: 'move', group: group.name, from, to });
  }

  #count(group: GroupLayout, from: NodeId, to: NodeId): void {
    this.#hosts(group).add(to).delete(from);
    if (this.#voters(group).delete(from) || from === NO_MEMBER) this.#voters(group).add(to);
    this.#loads.set(from, this.#load(from) - 1).set(to, this.#load(to) + 1);
  }

  /** Returns the hosts that can take a replica. Those in the zones with the fewest other voters come first. */
  #candidates(group: GroupLayout, without?: NodeId): NodeId[] {
    const inZone = (id: NodeId): number => this.#votersInZone(group, id, without);
    const fitting = this.#targets.filter((id) => this.#fits(group, id));
    return fitting.sort((a, b) => inZone(a) - inZone(b) || this.#load(a) - this.#load(b));
  }

  /** Whether the move is possible, and leaves the voters at least as well spread over the zones. */
  #mayMove(group: GroupLayout, from: NodeId, to: NodeId): boolean {
    if (!this.#hosts(group).has(from) || !this.#fits(group, to)) return false;
    const isVoter = this.#voters(group).has(from);
    return !isVoter || this.#votersInZone(group, to, from) <= this.#votersInZone(group, from, from);
  }

  #votersInZone(group: GroupLayout, host: NodeId, without?: NodeId): number {
    const zone = this.#zone(host);
    return [...this.#voters(group)].filter((id) => id !== without && this.#zone(id) === zone).length;
  }

  /** A host that declares no zone, or does not answer, counts as a zone of its own. */
  #zone(host: NodeId): string {
    return this.#layout.up.get(host)?.zone ?? ` ${host}`;
  }

  #voters(group: GroupLayout): Set<NodeId> {
    return this.#votersOf.get(group) ?? new Set();
  }

  #fits(group: GroupLayout, host: NodeId): boolean {
    return !this.#hosts(group).has(host) && !this.#declines(host, group.name);
  }

  #hosts(group: GroupLayout): Set<NodeId> {
    return this.#hostsOf.get(group) ?? new Set();
  }

  #load(host: NodeId): number {
    return this.#loads.get(host) ?? 0;
  }
}

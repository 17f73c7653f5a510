import type { GroupId, NodeId } from '../../raft/identity.ts';
import {
  isMember,
  type Member,
  members,
  membersWithId,
  REPLACES,
} from '../../raft/membership/configuration.ts';
import { type GroupLayout, type Layout, whyUnavailable } from './layout.ts';
import { Plan } from './plan.ts';

/** Whether a host's factory has declined a group. */
export type Declines = (host: NodeId, group: GroupId) => boolean;

/**
 * Plans moves that give all hosts the same number of replicas, give or take one, and the steps that finish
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
  planner.plan.requireGroupsOf(from, layout);
  for (const group of layout.groups) {
    if (!group.copies.has(from) && membersWithId(group.configuration, from).length === 0) continue;
    if (planner.tidy(group, from === to ? from : null) && from !== to) planner.evacuate(group, from, to);
  }
  return planner.plan;
}

class MemberPlanner {
  readonly plan = new Plan();
  readonly #declines: Declines;
  /** The host that is being emptied, if any. */
  readonly #leaving: NodeId | null;
  /** The hosts that can receive replicas. */
  readonly #targets: readonly NodeId[];
  /** The hosts of each group, and the number of replicas of each host, once the planned moves are done. */
  readonly #hostsOf = new Map<GroupLayout, Set<NodeId>>();
  readonly #loads = new Map<NodeId, number>();
  /** The groups whose members may be moved. */
  readonly #movable: GroupLayout[] = [];

  constructor(layout: Layout, declines: Declines, leaving: NodeId | null) {
    this.#declines = declines;
    this.#leaving = leaving;
    this.#targets = [...layout.up.values()]
      .filter(({ id, acceptsGroups }) => acceptsGroups && id !== leaving)
      .map(({ id }) => id);
    for (const group of layout.groups) {
      const { voters, learners } = group.configuration;
      const hosts = new Set([...voters, ...learners.filter((one) => !isMoveTarget(one))].map(({ id }) => id));
      this.#hostsOf.set(group, hosts);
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
    for (const learner of pending) {
      const from = this.#resume(group, learner);
      if (from === null) this.plan.add(group, { kind: 'cancel', group: group.name, host: learner.id });
      else this.plan.add(group, { kind: 'move', group: group.name, from, to: learner.id });
    }
    this.#movable.push(group);
    return true;
  }

  evacuate(group: GroupLayout, from: NodeId, preferred: NodeId | null): void {
    if (!this.#hosts(group).has(from)) return;
    const fitting = this.#targets.filter((id) => this.#fits(group, id));
    const [to] = fitting.sort(
      (a, b) => Number(b === preferred) - Number(a === preferred) || this.#load(a) - this.#load(b),
    );
    if (to === undefined)
      this.plan.addProblem(group, `no other host can take the replica of ${from}; add a host`);
    else this.#move(group, from, to);
  }

  /** Repeatedly moves a replica from the fullest host to the emptiest one that can take one. */
  spread(): void {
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
      while (group !== undefined && !(this.#hosts(group).has(from) && this.#fits(group, to)))
        group = groups[++at];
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
    const isPossible = this.#hosts(group).has(from) && this.#targets.includes(to) && this.#fits(group, to);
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
    this.#loads.set(from, this.#load(from) - 1).set(to, this.#load(to) + 1);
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

function isMoveTarget({ metadata }: Member): boolean {
  return metadata?.[REPLACES] !== undefined;
}

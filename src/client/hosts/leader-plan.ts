import { describeProblems } from '../../common/group-health.ts';
import { indexOfConfiguration } from '../../common/placement.ts';
import type { NodeId } from '../../raft/identity.ts';
import { isVoter, members } from '../../raft/membership/configuration.ts';
import {
  type GroupLayout,
  healthOf,
  isDrained,
  isLeaving,
  isMoveTarget,
  isStopping,
  type Layout,
  whyUnavailable,
} from './layout.ts';
import { Plan } from './plan.ts';

/** A group with the host that the plan has chosen as its leader so far. */
interface Assignment {
  readonly group: GroupLayout;
  readonly candidates: readonly NodeId[];
  leader: NodeId;
}

/**
 * Plans transfers that spread the leaders over the hosts that are up, as evenly as the groups' voters allow.
 *
 * Direct transfers are not always enough: a busy host may share no group with an idle one. The planner therefore
 * searches for a chain of hosts that each pass one group to the next, as in bipartite matching. The result is
 * optimal once no chain leads to a host with at least two leaders fewer. The time is linear in the number of
 * groups, and at most quadratic in the number of hosts.
 */
export function planLeaderBalance(layout: Layout): Plan {
  const plan = new Plan();
  if (layout.groups.length === 0) plan.requireAnswers(layout.hosts);
  const graph = new TransferGraph([...layout.up.keys()]);
  const assignments: Assignment[] = [];
  for (const group of layout.groups) {
    const why = whyUnavailable(group);
    if (why !== null) plan.addProblem(group, why);
    if (group.leader === null) continue;
    const candidates =
      why === null ? possibleLeaders(group).filter((id) => !isDrained(layout.up.get(id))) : [];
    const assignment = { group, candidates, leader: group.leader };
    assignments.push(assignment);
    graph.add(assignment);
  }
  for (const sources = new Set(layout.up.keys()); sources.size > 0;) {
    const busiest = [...sources].reduce((a, b) => (graph.load(b) > graph.load(a) ? b : a));
    if (!graph.relieve(busiest)) sources.delete(busiest);
  }
  for (const { group, leader: to } of assignments) {
    if (group.leader !== null && to !== group.leader)
      plan.add(group, { kind: 'transfer', group: group.name, from: group.leader, to });
  }
  return plan;
}

/** Plans transfers that leave a host without leaders. A group that has no quorum without it and the other stopping hosts is a problem. */
export function planLeaderDrain(layout: Layout, host: NodeId): Plan {
  const plan = new Plan();
  plan.requireGroupsOf(host, layout);
  const stopping = layout.hosts.filter((one) => one.id !== host && isStopping(one)).map(({ id }) => id);
  const loads = new Map<NodeId | null, number>();
  const load = (id: NodeId | null): number => loads.get(id) ?? 0;
  for (const { leader } of layout.groups) loads.set(leader, load(leader) + 1);
  for (const group of layout.groups) {
    const { name, leader, configuration } = group;
    if (leader !== host && !members(configuration).some(({ id }) => id === host)) continue;
    const why = whyUnavailable(group);
    if (why !== null) {
      plan.addProblem(group, why);
      continue;
    }
    if (isOutdated(group)) plan.addProblem(group, 'its leader has an outdated configuration');
    if (!layout.up.has(host) && group.copies.get(leader ?? '')?.replica?.inContact?.includes(host))
      plan.addProblem(
        group,
        `${host} is running, but does not answer this client, and so cannot record the drain`,
      );
    // These unfinished changes could make the group depend on the host after it has stopped.
    const unfinished = [
      ...configuration.learners.filter((one) => one.id === host && isMoveTarget(one)),
      ...configuration.voters.filter(isLeaving),
    ];
    for (const { id } of unfinished) plan.add(group, { kind: 'cancel', group: name, host: id });
    const health = healthOf(group);
    if (!health.hasHealthyQuorum(host, ...stopping)) {
      const drained = configuration.voters
        .filter(({ id }) => stopping.includes(id))
        .map(({ id }) => `${id} is drained until it restarts or is released`);
      const causes = [describeProblems(health.problems, 'it is not running on') || [], drained]
        .flat()
        .join(', and ');
      const message = `without ${host}, too few of its voters are healthy to form a quorum`;
      plan.addProblem(group, causes === '' ? message : `${message}: ${causes}`);
    }
    const others = possibleLeaders(group).filter((id) => id !== host && !stopping.includes(id));
    const [to] = others.sort((a, b) => load(a) - load(b));
    if (leader !== host || to === undefined) continue;
    loads.set(to, load(to) + 1);
    plan.add(group, { kind: 'transfer', group: name, from: host, to });
  }
  return plan;
}

/** A deposed leader may still answer. A later committed configuration then shows on some voter of every quorum. */
function isOutdated({ configuration, copies }: GroupLayout): boolean {
  const index = indexOfConfiguration(configuration);
  return [...copies.values()].some(
    ({ replica }) => replica && indexOfConfiguration(replica.configuration) > index,
  );
}

function possibleLeaders(group: GroupLayout): NodeId[] {
  const health = healthOf(group);
  return [...group.copies]
    .map(([id, { incarnation }]) => ({ id, incarnation }))
    .filter((member) => isVoter(group.configuration, member) && health.canLead(member))
    .map(({ id }) => id);
}

/** A graph of hosts, in which an edge holds the groups that one host can pass to another. */
class TransferGraph {
  readonly #loads = new Map<NodeId, number>();
  /** An edge may still hold groups that have moved on. They are dropped when they reach the end of its list. */
  readonly #edges = new Map<NodeId, Map<NodeId, Assignment[]>>();

  constructor(hosts: readonly NodeId[]) {
    for (const id of hosts) this.#edges.set(id, new Map());
  }

  load(id: NodeId): number {
    return this.#loads.get(id) ?? 0;
  }

  add(assignment: Assignment): void {
    const { leader, candidates } = assignment;
    this.#loads.set(leader, this.load(leader) + 1);
    const edges = this.#edges.get(leader);
    for (const to of candidates) {
      const edge = edges?.get(to) ?? [];
      edges?.set(to, edge);
      edge.push(assignment);
    }
  }

  /** Shifts one leader from `source` to the least loaded host in reach. Returns false if that would not help. */
  relieve(source: NodeId): boolean {
    // This is a breadth-first search, because iterating over a map also visits the entries that are added meanwhile.
    const reachedBy = new Map<NodeId, Assignment | null>([[source, null]]);
    let target = source;
    for (const from of reachedBy.keys()) {
      if (this.load(from) < this.load(target)) target = from;
      if (reachedBy.size === this.#edges.size) continue;
      for (const [to, edge] of this.#edges.get(from) ?? []) {
        if (reachedBy.has(to)) continue;
        while (edge.length > 0 && edge.at(-1)?.leader !== from) edge.pop();
        const assignment = edge.at(-1);
        if (assignment !== undefined) reachedBy.set(to, assignment);
      }
    }
    if (this.load(source) - this.load(target) < 2) return false;
    for (let assignment = reachedBy.get(target); assignment; assignment = reachedBy.get(target)) {
      const from = assignment.leader;
      this.#loads.set(from, this.load(from) - 1);
      assignment.leader = target;
      this.add(assignment);
      target = from;
    }
    return true;
  }
}

import type { Random } from '../../../src/platform/random.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import { namedIn, newMetadata } from './membership.ts';
import type { ResolvedChange } from './world.ts';

/**
 * The voters, learners and machines that a membership change can refer to at one moment. Each list is in
 * machine order (n1, n2, ...).
 */
export interface Membership {
  readonly machineIds: readonly NodeId[];
  /** The ids of the cluster's voting members. */
  readonly replicas: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

const emptyChange: ResolvedChange = {
  add: [],
  addLearners: [],
  promote: [],
  demote: [],
  remove: [],
  replace: [],
};

/**
 * Randomly generated membership changes leave at least this many voters. With fewer, losing one voter's disk
 * loses the majority.
 */
export const MIN_VOTERS = 3;

/**
 * Drops the steps of a membership change that are invalid for the current membership, which may differ from
 * what the scenario's author expected. Returns null if no step is valid, or if the change would leave no
 * voters.
 */
export function legalPart(change: ResolvedChange, membership: Membership): ResolvedChange | null {
  const { replicas, learners } = membership;
  const isVoter = (id: NodeId): boolean => replicas.includes(id);
  const isLearner = (id: NodeId): boolean => learners.includes(id);
  const isMember = (id: NodeId): boolean => isVoter(id) || isLearner(id);
  const named = new Set<NodeId>();
  const isFirst = (...ids: readonly NodeId[]): boolean => {
    if (ids.some((id) => named.has(id))) return false;
    for (const id of ids) named.add(id);
    return true;
  };
  const legal: { -readonly [Part in keyof ResolvedChange]: ResolvedChange[Part] } = {
    add: change.add.filter((id) => !isMember(id) && isFirst(id)),
    addLearners: change.addLearners.filter((id) => !isMember(id) && isFirst(id)),
    // A request to add a voter that is already a learner becomes a promotion.
    promote: [...change.promote, ...change.add].filter((id) => isLearner(id) && isFirst(id)),
    demote: change.demote.filter((id) => isVoter(id) && isFirst(id)),
    remove: change.remove.filter((id) => isMember(id) && isFirst(id)),
    replace: change.replace.filter(
      ({ id, by }) => isMember(id) && !isVoter(by) && by !== id && isFirst(id, by),
    ),
  };
  const update = change.update?.filter(({ id }) => isMember(id) && isFirst(id)) ?? [];
  if (update.length > 0) legal.update = update;
  return named.size === 0 || votersAfter(legal, membership) === 0 ? null : legal;
}

/**
 * Generates a membership change of `steps` steps, each with a random kind (add, promote, remove and so on)
 * and target. The change has fewer steps if no more are valid.
 */
export function randomChange(steps: number, membership: Membership, random: Random): ResolvedChange {
  let change = emptyChange;
  for (let step = 0; step < steps; step += 1) {
    const kinds = stepsAfter(change, membership, random).filter((kind) => kind.length > 0);
    const kind = kinds[random.integer(0, Math.max(1, kinds.length))] ?? [];
    change = kind[random.integer(0, Math.max(1, kind.length))] ?? change;
  }
  return change;
}

/**
 * Returns every valid way to extend a membership change by one step, grouped by the kind of step (add,
 * promote, remove and so on).
 */
function stepsAfter(change: ResolvedChange, membership: Membership, random: Random): ResolvedChange[][] {
  const named = namedIn(change);
  const free = (ids: readonly NodeId[]): NodeId[] => ids.filter((id) => !named.includes(id));
  const voters = free(membership.replicas);
  const learners = free(membership.learners);
  const members = [...voters, ...learners];
  const spares = free(membership.machineIds).filter((id) => !members.includes(id));
  const kinds: ResolvedChange[][] = [
    spares.map((id) => ({ ...change, add: [...change.add, id] })),
    spares.map((id) => ({ ...change, addLearners: [...change.addLearners, id] })),
    learners.map((id) => ({ ...change, promote: [...change.promote, id] })),
    voters.map((id) => ({ ...change, demote: [...change.demote, id] })),
    members.map((id) => ({ ...change, remove: [...change.remove, id] })),
    members.map((id) => ({ ...change, update: [...(change.update ?? []), newMetadata(id, random)] })),
    members.flatMap((id) => spares.map((by) => ({ ...change, replace: [...change.replace, { id, by }] }))),
  ];
  const minVoters = Math.min(MIN_VOTERS, membership.replicas.length);
  return kinds.map((kind) => kind.filter((one) => votersAfter(one, membership) >= minVoters));
}

function votersAfter(change: ResolvedChange, { replicas }: Membership): number {
  const leave = [...change.demote, ...change.remove].filter((id) => replicas.includes(id));
  return replicas.length + change.add.length + change.promote.length - leave.length;
}

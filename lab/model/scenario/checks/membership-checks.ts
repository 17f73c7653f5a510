import type { NodeId } from '../../../../src/raft/identity.ts';
import type { MembershipWish, Selector } from '../scenario.ts';
import { idsIn } from '../values/selectors.ts';
import type { Path } from '../yaml-document.ts';
import type { Contradiction, PartialScenario } from './partial-scenario.ts';

/**
 * Validates membership changes by tracking the set of members through the timeline. Tracking stops at the
 * first change whose outcome is only known at run time, such as `remove: leader`.
 */
export function checkMembership(scenario: PartialScenario): Contradiction[] {
  const { replicas, spares, timeline } = scenario;
  if (replicas === null || spares === null) return [];
  const machines = idsUpTo(replicas + spares);
  let members: ReadonlySet<NodeId> | null = new Set(idsUpTo(replicas));
  const found: Contradiction[] = [];
  const inOrder = [...timeline].sort((a, b) => a.step.atMs - b.step.atMs);
  for (const { path, step } of inOrder) {
    const { fault } = step;
    if (fault.kind !== 'membership') continue;
    const at = [...path, 'membership'];
    const conflicts = checkChange(at, fault, machines, members);
    found.push(...conflicts);
    members = members === null || conflicts.length > 0 ? null : membersAfter(fault, members);
    if (members?.size === 0) found.push({ path: at, expected: 'at least one member to remain' });
  }
  return found;
}

function checkChange(
  at: Path,
  change: MembershipWish,
  machines: readonly NodeId[],
  members: ReadonlySet<NodeId> | null,
): Contradiction[] {
  const found: Contradiction[] = [];
  const requireNonMembers = (path: Path, ids: readonly NodeId[]): void => {
    const unknownIds = ids.filter((id) => !machines.includes(id));
    if (unknownIds.length > 0) {
      const known = `machine ids from ${rangeOf(machines)}; not ${unknownIds.join(', ')} (raise cluster.spares for more machines)`;
      found.push({ path, expected: known });
    } else {
      const present = ids.filter((id) => members?.has(id) === true);
      if (present.length > 0)
        found.push({ path, expected: `ids that are not members yet; not ${present.join(', ')}` });
    }
  };
  const requireMembers = (path: Path, ids: readonly NodeId[]): void => {
    const unknownIds = members === null ? [] : ids.filter((id) => !members.has(id));
    if (unknownIds.length > 0) {
      const known = [...(members ?? [])].join(', ');
      found.push({ path, expected: `ids of members at that time (${known}); not ${unknownIds.join(', ')}` });
    }
  };
  requireNonMembers([...at, 'add'], change.add);
  requireNonMembers([...at, 'add-learners'], change.addLearners);
  requireNonMembers(
    [...at, 'replace'],
    change.replace.map(({ by }) => by),
  );
  requireMembers([...at, 'promote'], change.promote);
  requireMembers(
    [...at, 'replace'],
    change.replace.map(({ id }) => id),
  );
  requireMembers([...at, 'demote'], idsOf(change.demote));
  requireMembers([...at, 'remove'], idsOf(change.remove));
  return found;
}

/** Returns the members after a change, or null if they are only known at run time. */
function membersAfter(change: MembershipWish, before: ReadonlySet<NodeId>): ReadonlySet<NodeId> | null {
  if (change.any !== undefined || (change.remove !== null && change.remove.kind !== 'ids')) return null;
  const members = new Set([...before, ...change.add, ...change.addLearners]);
  for (const id of idsOf(change.remove)) members.delete(id);
  for (const { id, by } of change.replace) {
    members.delete(id);
    members.add(by);
  }
  return members;
}

function idsOf(selector: Selector | null): readonly NodeId[] {
  return selector === null ? [] : idsIn(selector);
}

export function idsUpTo(count: number): NodeId[] {
  return Array.from({ length: count }, (_, at) => `n${at + 1}`);
}

/** Formats consecutive ids as a range, such as `n1 to n5`. */
export function rangeOf(ids: readonly NodeId[]): string {
  return ids.length === 1 ? `${ids[0]}` : `${ids[0]} to ${ids.at(-1)}`;
}

// The traits of a workload by which accepted.ts tells its kinds apart.
import type { CallerGroup, Workload } from './workload.ts';

export function handOversMax(workload: Workload): number {
  const { members, outages } = workload;
  // A report says only that a member is faster, so a successor may hand over to a still faster one.
  const steps = Math.max(1, new Set(members.map(({ slowdown }) => slowdown)).size - 1);
  const forSpeed = mayLeadSlowly(workload) ? steps * (1 + outages.length) : 0;
  if (members.every(({ priority }) => priority === 100)) return forSpeed;
  // A hand-back costs two changes if the next outage hits the same member. After a failure, each member tries only one.
  const handBacks =
    outages[0]?.kind === 'cut' ? Math.min(outages.length, members.length - 1) : outages.length;
  // The preferred member also gets leadership back once it has caught up.
  return 2 * (forSpeed + handBacks);
}

/** Returns whether a member can apply more slowly than another, because of its machine or of the reads that it serves. */
export function mayLeadSlowly(workload: Workload): boolean {
  return hasUnequalMembers(workload) || hasReads(workload);
}

export function hasUnequalMembers({ members }: Workload): boolean {
  return members.some(({ slowdown }) => slowdown !== 1);
}

/** Returns whether all members but one have a slower machine than it, or serve reads. */
export function hasOneFastest({ members, groups }: Workload): boolean {
  const readers = groups.filter(({ call }) => call.kind === 'read').map(({ place }) => place);
  return members.some((one) =>
    members.every((other) => other === one || one.slowdown < other.slowdown || readers.includes(other.id)),
  );
}

/** Returns whether the followers of the first leader differ in speed. */
export function hasSlowFollower({ members }: Workload): boolean {
  return new Set(members.slice(1).map(({ slowdown }) => slowdown)).size > 1;
}

export function hasReads({ groups }: Workload): boolean {
  return groups.some(({ call }) => call.kind === 'read');
}

export function hasHeavyReads(workload: Workload): boolean {
  const reads = workload.groups.filter(
    ({ call }) => call.kind === 'read' && call.consistency === 'linearizable',
  );
  return busyShareOf(workload, reads) > 0.5;
}

/** Returns whether all groups together can ask more of the slowest member than it can do. */
export function isSaturating(workload: Workload): boolean {
  const { members, groups, commitMs } = workload;
  const slowdown = Math.max(...members.map((member) => member.slowdown));
  return (
    groups.some(({ load }) => 'callers' in load) ||
    slowdown * (commitMs / 1000 + busyShareOf(workload, groups)) > 1
  );
}

/** Returns the share of a processor that those of these groups take that call at a fixed rate. */
function busyShareOf({ applyMs }: Workload, groups: readonly CallerGroup[]): number {
  let busyMs = 0;
  for (const { load, call } of groups)
    if ('perSecond' in load)
      busyMs += load.perSecond * (call.kind === 'read' ? call.costMs : call.weight * applyMs);
  return busyMs / 1000;
}

export function slowdownOf({ members }: Workload, id: string): number {
  return members.find((member) => member.id === id)?.slowdown ?? 1;
}

export function isHighPriority(group: CallerGroup | undefined): boolean {
  return group?.call.kind === 'write' && group.call.priority === 'high';
}

/** Returns the most calls that are served in a second, or in one commit if that is longer. */
export function busiestSecond({ applyMs, groups }: Workload): number {
  return applyMs > 0 ? 1000 / applyMs : 2 * callersOf(groups);
}

export function callersOf(groups: readonly CallerGroup[]): number {
  return groups.reduce((sum, { load }) => sum + ('callers' in load ? load.callers : 0), 0);
}

export function bytesOf({ call, load, fromMs, toMs }: CallerGroup): number {
  return call.kind === 'write' && 'perSecond' in load
    ? (call.bytes * load.perSecond * (toMs - fromMs)) / 1000
    : 0;
}

import { type Difference, isClearlyFewer, tallyOf } from './differences.ts';
import { NEAR_LIMIT, type Outcome, type Tally } from './run.ts';
import {
  busiestSecond,
  bytesOf,
  callersOf,
  handOversMax,
  hasHeavyReads,
  hasOneFastest,
  hasReads,
  hasSlowFollower,
  hasUnequalMembers,
  isHighPriority,
  isSaturating,
  mayLeadSlowly,
  slowdownOf,
} from './traits.ts';
import type { CallerGroup, Workload } from './workload.ts';

/** A difference, with everything that the runs of its workload have shown. */
export interface Case {
  readonly workload: Workload;
  readonly difference: Difference;
  readonly release: string;
  readonly ours: Outcome;
  readonly theirs: Outcome;
  /** The outcomes of all compared releases, including `theirs`. */
  readonly outcomes: Readonly<Record<string, Outcome>>;
}

/** A kind of workload in which a build may do worse than a release. */
export interface AcceptedKind {
  readonly name: string;
  readonly reason: string;
  /** The release that chose this behaviour. The kind excuses a difference only against an earlier one. */
  readonly since: string;
  /** Whether a group may lose more than half of its calls. The floor of the total still applies. */
  readonly mayStarveGroup?: true;
  /** The share of the worse release's calls that all groups together must complete. Default: 0.85. */
  readonly totalMin?: number;
  includes(one: Case): boolean;
}

export const acceptedKinds: readonly AcceptedKind[] = [
  {
    name: 'hand-over',
    reason:
      'A leader hands over to a faster or preferred member, once for each time that it has come to lead.',
    since: '0.7.0',
    includes: ({ workload, difference: { measure, ours }, outcomes }) =>
      measure === 'leader changes' &&
      Object.values(outcomes).every(({ leaderChanges }) => ours - leaderChanges <= handOversMax(workload)),
  },
  {
    name: 'slow leader',
    reason:
      'Members that apply faster than a saturated leader get only its pace, so that it still answers its own callers.',
    since: '0.6.0',
    includes: ({ workload, difference }) =>
      difference.measure === 'calls' &&
      workload.forwards &&
      mayLeadSlowly(workload) &&
      isSaturating(workload),
  },
  {
    name: 'outage in a backlog',
    reason: 'A command that waits on a member, and not in the log, fails if that member drops out.',
    since: '0.7.0',
    includes: ({ workload, difference: { measure, ours, theirs }, release }) =>
      measure === 'calls' &&
      workload.outages.length > 0 &&
      isSaturating(workload) &&
      // The log of 0.6.0 is longer by less than a second of work.
      (release !== '0.6.0' || theirs - ours <= busiestSecond(workload)),
  },
  {
    name: 'import beyond memory',
    reason:
      'A member holds 64 MiB of commands. The leader appends its further ones, which delays those of high priority. ' +
      'A follower queues as much again, and refuses the rest.',
    since: '0.7.0',
    includes: ({ workload, difference }) =>
      difference.measure === 'calls' && workload.groups.some((group) => bytesOf(group) > 2 ** 26),
  },
  {
    name: 'other shares',
    reason:
      'Callers who wait for each answer get another share of a saturated state machine. No more of their calls fail.',
    since: '0.7.0',
    includes: (one) => {
      const { group } = one.difference;
      const { failed } = tallyOf(one.theirs, group);
      return (
        'callers' in (groupOf(one)?.load ?? {}) &&
        tallyOf(one.ours, group).failed <= failed + 3 &&
        keepsTheTotal(one)
      );
    },
  },
  {
    name: 'one batch ahead',
    reason:
      'A caller gets its answer before the commit of its batch, so with larger batches a run ends one call per caller ahead.',
    since: '0.7.0',
    includes: ({ workload: { commitMs, paysInCommit, groups }, difference: { measure, ours, theirs } }) =>
      measure === 'calls' && (commitMs > 0 || paysInCommit) && theirs - ours <= callersOf(groups),
  },
  {
    name: 'at the limit',
    reason:
      'Calls that need over 80% of their timeout under the release fail as soon as they lose a turn to another member. ' +
      'All groups together complete at least 85% as many calls.',
    since: '0.7.0',
    includes: isAtTheLimit,
  },
  {
    name: 'steady high priority',
    reason: 'High-priority commands that saturate the state machine leave a share of it to ordinary ones.',
    since: '0.7.0',
    includes: (one) =>
      one.workload.groups.some((group) => 'callers' in group.load && isHighPriority(group)) &&
      one.release === '0.6.0' &&
      one.difference.measure === 'calls' &&
      (one.difference.group === null || isHighPriority(groupOf(one))),
  },
  {
    name: 'share beside high priority',
    reason:
      "Beside saturating work of high priority, a member's ordinary commands get at most 1/(n+1) of the state machine.",
    since: '0.7.0',
    includes: (one) =>
      one.workload.groups.some((group) => 'callers' in group.load && isHighPriority(group)) &&
      one.difference.measure === 'calls' &&
      !isHighPriority(groupOf(one)) &&
      keepsTheTotal(one),
  },
  {
    name: 'rejected at a hand-over',
    reason: 'A leader that hands over rejects the held commands that may not be forwarded, with NotLeader.',
    since: '0.6.0',
    includes: (one) =>
      one.difference.measure === 'calls' &&
      !one.workload.forwards &&
      one.ours.leaderChanges > one.theirs.leaderChanges &&
      keepsTheTotal(one),
  },
  {
    name: 'left behind',
    reason:
      'A slow member cannot keep up with its faster successor, so its own callers time out. ' +
      'The total is at least 1.5 times that of the worse release.',
    since: '0.7.0',
    mayStarveGroup: true,
    includes: isLeftBehind,
  },
  {
    name: 'only slow survivors',
    reason:
      'Followers that are far behind a faster leader wait one more election timeout before they campaign, in case another is not.',
    since: '0.6.0',
    includes: ({ workload, difference: { measure, ours } }) =>
      measure === 'failover' && ours <= 2000 && hasOneFastest(workload) && isSaturating(workload),
  },
  {
    name: 'slow successor',
    reason:
      "A follower's backlog does not count while its leader has one too, so a slow follower can succeed it, and then hands over.",
    since: '0.7.0',
    includes: hasSlowSuccessor,
  },
  {
    name: 'long commits',
    reason:
      'A slow leader whose commits outlast an election timeout lets whole batches wait, and so hands over later.',
    since: '0.7.0',
    includes: ({ workload, difference, ours }) =>
      difference.measure === 'calls' &&
      workload.commitMs > 1000 &&
      mayLeadSlowly(workload) &&
      ours.leaderChanges > 0,
  },
  {
    name: 'taken for a burst',
    reason:
      'A slow leader finishes a burst that may not be forwarded, so under a lasting load it hands over up to one timeout later.',
    since: '0.7.0',
    includes: ({ workload, difference, ours, theirs }) =>
      difference.measure === 'calls' &&
      !workload.forwards &&
      hasUnequalMembers(workload) &&
      workload.groups.some(({ load, place }) => 'callers' in load && place === 'leader') &&
      Math.min(ours.leaderChanges, theirs.leaderChanges) > 0,
  },
  {
    name: 'heavy reads',
    reason:
      'Linearizable reads do not wait for held commands. If they take most of the processor, a burst drains more slowly, ' +
      'and its calls or those behind it can fail.',
    since: '0.7.0',
    mayStarveGroup: true,
    totalMin: 0.8,
    includes: ({ workload, difference: { measure, group }, ours, theirs }) =>
      measure === 'calls' &&
      hasHeavyReads(workload) &&
      isSaturating(workload) &&
      workload.groups[group ?? 0]?.call.kind === 'write' &&
      tallyOf(ours, group).failed > tallyOf(theirs, group).failed,
  },
  {
    name: 'commit near the timeout',
    reason:
      'If one commit takes over 80% of the timeout, the commands that are held meanwhile are too late, and each caller can lose one.',
    since: '0.7.0',
    totalMin: 0.8,
    includes: ({ workload: { paysInCommit, applyMs, groups }, difference: { measure, ours, theirs } }) =>
      measure === 'calls' &&
      paysInCommit &&
      groups.every(({ timeoutMs }) => callersOf(groups) * applyMs > 0.8 * timeoutMs) &&
      theirs - ours <= callersOf(groups),
  },
  {
    name: 'surge at a hand-over',
    reason:
      'A slower leader hands over during a surge that no release can serve, and rejects what it may not forward.',
    since: '0.7.0',
    mayStarveGroup: true,
    includes: ({ workload, difference: { measure, group }, ours, outcomes }) =>
      measure === 'calls' &&
      !workload.forwards &&
      mayLeadSlowly(workload) &&
      Object.values(outcomes).every(
        (theirs) => ours.leaderChanges === theirs.leaderChanges + 1 && failsMany(tallyOf(theirs, group)),
      ),
  },
  {
    name: 'faster follower',
    reason:
      'A follower that applies faster than its leader sees a shorter log, and takes more turns. ' +
      "The leader's callers wait longer, but none comes near its timeout.",
    since: '0.7.0',
    mayStarveGroup: true,
    includes: losesToFasterFollower,
  },
  {
    name: 'hand-back',
    reason: 'A preferred member gets leadership back, so each outage of the leader hits its callers again.',
    since: '0.6.0',
    includes: ({ workload: { members, outages, groups }, difference }) =>
      difference.measure === 'calls' &&
      members.some(({ priority }) => priority < 100) &&
      outages.filter(({ member }) => member === 'leader').length > 1 &&
      groups.every(({ place }) => place === members[0]?.id),
  },
  {
    name: 'no flapping',
    reason:
      'Members that are slow only while they lead do not take turns, although each turn began without a backlog.',
    since: '0.7.0',
    includes: (one) =>
      one.theirs.leaderChanges > one.ours.leaderChanges &&
      hasReads(one.workload) &&
      one.difference.measure === 'calls',
  },
];

export function acceptedKindOf(one: Case): AcceptedKind | undefined {
  const isEarlierThan = (since: string): boolean =>
    one.release.localeCompare(since, 'en', { numeric: true }) < 0;
  return acceptedKinds.find(
    (kind) => isEarlierThan(kind.since) && keepsTheFloors(one, kind) && kind.includes(one),
  );
}

/**
 * No kind excuses a collapse. Against the worse of the releases, all groups together must complete `totalMin` of its calls, and
 * each group half of them. A group of a few calls may lose ten, and a workload twenty.
 */
function keepsTheFloors({ difference, ours, outcomes }: Case, kind: AcceptedKind): boolean {
  if (difference.measure !== 'calls') return true;
  const completed = (outcome: Outcome, group: number | null): number => tallyOf(outcome, group).completed;
  const fewest = (group: number | null): number =>
    Math.min(...Object.values(outcomes).map((one) => completed(one, group)));
  const { group } = difference;
  return (
    completed(ours, null) >= Math.min((kind.totalMin ?? 0.85) * fewest(null), fewest(null) - 20) &&
    (kind.mayStarveGroup ?? completed(ours, group) >= Math.min(fewest(group) / 2, fewest(group) - 10))
  );
}

/** Returns whether more calls fail beside another member's, and the loss is within those that were near their timeout. */
function isAtTheLimit(one: Case): boolean {
  const { workload, difference, ours, theirs } = one;
  const { nearLimit, failed } = tallyOf(theirs, difference.group);
  // Commands of high priority are never held, so they lose no turns.
  if (difference.measure !== 'calls' || isHighPriority(groupOf(one))) return false;
  const writers = workload.groups.filter(({ call }) => call.kind === 'write');
  return (
    workload.forwards &&
    new Set(writers.flatMap((group) => membersOf(group, ours))).size > 1 &&
    tallyOf(ours, difference.group).failed > failed &&
    difference.theirs - difference.ours <= nearLimit &&
    tallyOf(ours, null).completed >= 0.85 * tallyOf(theirs, null).completed
  );
}

/** Returns whether a saturated leader has dropped out, and a later one has made way for a faster member. */
function hasSlowSuccessor({ workload, difference, ours, theirs }: Case): boolean {
  const slowdowns = ours.leaderIds.slice(1).map((id) => slowdownOf(workload, id));
  return (
    difference.measure === 'calls' &&
    hasSlowFollower(workload) &&
    isSaturating(workload) &&
    ours.failoversMs.length > 0 &&
    ours.leaderChanges > theirs.leaderChanges &&
    slowdowns.some((slowdown, at) => slowdown > (slowdowns[at + 1] ?? slowdown))
  );
}

/** Returns whether callers on a leader that serves reads have lost turns, and writers on another member have gained. */
function losesToFasterFollower(one: Case): boolean {
  const { workload, difference, ours, theirs } = one;
  const group = groupOf(one);
  const { failed, slowest } = tallyOf(ours, difference.group);
  if (group === undefined || !('callers' in group.load) || failed > 0 || slowest >= NEAR_LIMIT) return false;
  const leaders = membersOf(group, ours).filter((id) => ours.leaderIds.includes(id));
  const isOnLeader = (other: CallerGroup): boolean =>
    membersOf(other, ours).some((id) => leaders.includes(id));
  const hasGained = (at: number): boolean => tallyOf(ours, at).completed > tallyOf(theirs, at).completed;
  return (
    workload.groups.some((other) => other.call.kind === 'read' && isOnLeader(other)) &&
    workload.groups.some((other, at) => other.call.kind === 'write' && !isOnLeader(other) && hasGained(at))
  );
}

/** Returns the members on which a group has made its calls. A client's calls count as the leader's. */
function membersOf({ place }: CallerGroup, { leaderIds }: Outcome): readonly string[] {
  return place === 'leader' || place === 'client' ? leaderIds : [place];
}

function failsMany({ completed, failed }: Tally): boolean {
  return failed > 0.1 * (completed + failed);
}

function isLeftBehind(one: Case): boolean {
  const { members } = one.workload;
  const { slowdown = 0 } = members.find(({ id }) => id === groupOf(one)?.place) ?? {};
  const { completed } = tallyOf(one.ours, null);
  return (
    one.ours.leaderChanges > 0 &&
    members.some((other) => other.slowdown < slowdown) &&
    Object.values(one.outcomes).some((outcome) => completed >= 1.5 * tallyOf(outcome, null).completed)
  );
}

function groupOf({ workload, difference: { group } }: Case): CallerGroup | undefined {
  return group === null ? undefined : workload.groups[group];
}

function keepsTheTotal({ ours, theirs }: Case): boolean {
  return !isClearlyFewer(tallyOf(ours, null), tallyOf(theirs, null));
}

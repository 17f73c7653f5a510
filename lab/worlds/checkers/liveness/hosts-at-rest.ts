import { resolveSessionLimits } from '../../../../src/node/sessions/session-limits.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { ClusterSpec } from '../../../model/scenario/scenario.ts';
import { groupOfLog, isQuarantined, logOfPath } from './log-files.ts';

/**
 * The property of hosts whose faults have healed and whose clients have stopped.
 *
 * Does not check: the use of memory, or how soon the segments that hold a removed group's blocks are deleted.
 */
export const hostsAtRest = {
  name: 'hosts-at-rest',
  property:
    'Without faults or load, every group becomes quiescent and stays so, and the files and timers of a host return to their bounds (docs/reference/groups.md).',
} as const;

/** The resources that one host holds. */
export interface HostUsage {
  /** The groups that `host.nodes` lists. */
  readonly groups: readonly GroupId[];
  readonly timers: number;
  /** The paths of all files and folders on the host's disk. */
  readonly paths: readonly string[];
  /** The paths when the host's process started. */
  readonly inheritedPaths: ReadonlySet<string>;
  /** The logs that had a snapshot folder when the program asked for their group to be removed. */
  readonly removedLogs: ReadonlySet<string>;
}

/** The summary of a group's state that shows why it woke. */
export interface GroupProgress {
  readonly sessions: number;
  readonly lastIndex: number;
}

/** A host has a timer for its heartbeats, and its storage has one for scrubs and one to watch the free space. */
const TIMERS_PER_HOST = 3;
/** A quiescent replica has at most one timer, with which a leader measures the idle time of sessions. */
const TIMERS_PER_GROUP = 1;
/**
 * A log keeps its newest snapshot, the one at its compaction point, and the one that was read last. A crash can
 * prevent or undo the deletion of others. They may stay only until the restarted process stores a snapshot.
 */
const SNAPSHOTS_PER_LOG = 3;

/**
 * Describes what a host at rest has too much of, or returns null if it is within its bounds.
 *
 * @param furtherTimers - Each TCP connection that the host dials has a keep-alive timer, and each replica with a quarantined
 *   copy has one that lists the copies again.
 */
export function findExcess(
  id: NodeId,
  groups: readonly GroupId[],
  usage: HostUsage,
  furtherTimers = 0,
): string | null {
  if (usage.groups.toSorted().join() !== groups.toSorted().join())
    return `${id} lists the nodes of ${usage.groups.join(', ')}, but runs ${groups.join(', ')}`;
  const timersMax = TIMERS_PER_HOST + TIMERS_PER_GROUP * groups.length + furtherTimers;
  return usage.timers > timersMax
    ? `${id} has ${usage.timers} timers; at most ${timersMax} were allowed`
    : null;
}

/**
 * Describes files that a host should have deleted, or returns null if there are none.
 *
 * @param mayKeepFiles - Whether the storage cannot delete logs, or a fault may have quarantined a log of the
 *   group or failed a deletion. A failed deletion is repeated only when the storage is next opened.
 */
export function findLeftovers(
  id: NodeId,
  { paths: allPaths, inheritedPaths, removedLogs }: HostUsage,
  mayKeepFiles: (group: GroupId) => boolean,
): string | null {
  const paths = allPaths.filter((path) => !isQuarantined(path));
  const logs = new Map<GroupId, string>();
  for (const log of new Set(paths.flatMap((path) => logOfPath(path) ?? []))) {
    const group = groupOfLog(log);
    if (mayKeepFiles(group)) continue;
    if (removedLogs.has(log)) return `${id} still has the snapshot folder of the removed log '${log}'`;
    if (logs.has(group)) return `${id} has snapshot folders of both '${logs.get(group)}' and '${log}'`;
    logs.set(group, log);
    const snapshots = paths.filter((path) => path.includes(`/snapshots-${log}/`));
    if (snapshots.length > SNAPSHOTS_PER_LOG && snapshots.some((path) => !inheritedPaths.has(path)))
      return `${id} has ${snapshots.length} snapshot files of '${log}'; at most ${SNAPSHOTS_PER_LOG} were allowed`;
  }
  return null;
}

/**
 * Returns how long quiescent groups must be watched. If sessions are open, that includes the interval at which
 * a standalone leader would append an entry to record the time.
 */
export function watchAtRestMs(cluster: ClusterSpec, groups: readonly GroupProgress[]): number {
  const { timeStepMaxMs } = resolveSessionLimits({ sessionTimeoutMs: cluster.sessions.timeoutMs });
  const hasSessions = groups.some(({ sessions }) => sessions > 0);
  return cluster.electionTimeout.toMs + (hasSessions ? timeStepMaxMs / 2 : 0);
}

/**
 * Judges the waking of groups that have no load. A group may wake to expire a session. It may also append entries
 * once without expiring one, because the time of the next expiry is only an estimate until then.
 */
export class WakesAtRest {
  readonly #excused = new Set<GroupId>();

  /** The number of groups that have woken once without expiring a session. */
  get excused(): number {
    return this.#excused.size;
  }

  /** Records that a group woke. Returns a description if it had no reason to. */
  check(group: GroupId, before: GroupProgress, after: GroupProgress): string | null {
    if (after.sessions < before.sessions) return null;
    const appended = after.lastIndex - before.lastIndex;
    if (appended === 0 || before.sessions === 0 || this.#excused.has(group))
      return `the group woke and appended ${appended} entries, although it had no requests and no session expired`;
    this.#excused.add(group);
    return null;
  }
}

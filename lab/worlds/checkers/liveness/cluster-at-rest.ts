import type { NodeStatus } from '../../../../src/common/status/node-status.ts';
import type { Metrics } from '../../../../src/metrics/catalogue.ts';
import type { ClusterSpec, Scenario } from '../../../model/scenario/scenario.ts';

/**
 * The property of every group whose faults have healed and whose clients have stopped.
 *
 * Does not check: the heap, the size of the log's segments, sessions with a long timeout, or the age of a snapshot
 * under `scalingSnapshotPolicy`, which depends on the sizes of entries and may skip an index.
 */
export const clusterAtRest = {
  name: 'cluster-at-rest',
  property:
    'Without faults or load, the requests, queues, log, snapshots, sessions, timers and files of every member return to their bounds (docs/reference/bounds.md).',
} as const;

/** The gauges that are zero on a replica without work. */
const gauges = [
  'raft_proposals_pending',
  'raft_reads_pending',
  'raft_requests_pending',
  'raft_uncommitted_bytes',
  'raft_apply_backlog',
  'raft_log_incomplete',
  'raft_snapshot_transfers',
  'raft_snapshot_receiving',
  'raft_membership_joint',
  'raft_membership_changing',
  'raft_peer_match_lag',
  'raft_peer_inflight_messages',
  'raft_peer_inflight_bytes',
  'storage_writes_pending',
] as const satisfies readonly (keyof Metrics)[];

/** The run waits for sessions to expire only if their timeout is at most this long. */
const SESSION_TIMEOUT_MS_MAX = 2_000;

/** The least time that a cluster gets to come to rest. It is well above `SESSION_TIMEOUT_MS_MAX`. */
const REST_MS_MIN = 10_000;

/**
 * Returns how long a cluster may take to come to rest. A short `recovery-within` limits only how long clients
 * wait. Sessions expire, snapshots are written and groups become quiescent at a pace that other settings decide.
 */
export function restWithinMs({ cluster, disk, expect }: Scenario): number {
  const [electionMs, diskMs] = [cluster.electionTimeout.toMs, disk.latency.toMs];
  return Math.max(expect.recoveryWithinMs, REST_MS_MIN, 10 * electionMs, 100 * diskMs);
}

/** Describes what a replica at rest has too much of, or returns null if it is within its bounds. */
export function findUnfinishedWork(
  { snapshots, sessions, persistence }: ClusterSpec,
  status: NodeStatus,
  metrics: Metrics,
): string | null {
  const { id, appliedIndex, floorIndex } = status;
  for (const name of gauges) {
    const value = metrics[name];
    const found = (typeof value === 'number' ? [{ value }] : value).find((sample) => sample.value !== 0);
    if (found !== undefined) return `${name} is ${found.value} on ${id}`;
  }
  const snapshotIndex = status.snapshot?.index ?? 0;
  const dueIndex = appliedIndex - (appliedIndex % snapshots.entries);
  if (persistence?.snapshotIntervalBytes === undefined && snapshotIndex < dueIndex)
    return `a snapshot of ${id} was due at entry ${dueIndex}, but its latest is at ${snapshotIndex}`;
  // A snapshot from the leader that arrives after the entries it covers does not compact the log.
  const kept = Math.min(snapshotIndex, dueIndex) - floorIndex;
  if (kept > snapshots.keepEntries)
    return `${id} keeps ${kept} entries that its snapshot covers; at most ${snapshots.keepEntries} were allowed`;
  if (sessions.timeoutMs <= SESSION_TIMEOUT_MS_MAX && status.sessions > 0)
    return `${id} has ${status.sessions} sessions that have not expired`;
  if (status.sessions === 0 && metrics.raft_session_result_bytes !== 0)
    return `${id} holds ${metrics.raft_session_result_bytes} bytes of results, but no session`;
  return null;
}

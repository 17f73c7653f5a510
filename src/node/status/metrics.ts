import type { MetricSample, Metrics } from '../../metrics/catalogue.ts';
import { earliestExpiries } from '../../metrics/certificate-expiries.ts';
import { pluginMetricDefaults } from '../../metrics/plugin-metrics.ts';
import { cacheBytes } from '../../raft/log/log.ts';
import { uncommittedBytes } from '../../raft/log/proposals.ts';
import { isJoint } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import { isInContact } from '../../raft/replication/presence.ts';
import type { Progress } from '../../raft/replication/progress.ts';
import type { EventName, RaftNodeEvents } from '../base/events.ts';
import type { RequestTally } from '../base/instruments.ts';
import type { AnyNodeParts } from '../runtime/served-parts.ts';

/** Counts of a node's events since it was opened. They survive a reopening of the storage. */
export interface EventCounters {
  /** The number of times this node learned of a new leader. Losing a leader does not count. */
  leaderChanges: number;
  storageFailures: number;
  /** The number of times the log was found damaged when the storage was opened. */
  damageFound: number;
  clockAnomalies: number;
  eventLoopBlockedMs: number;
  snapshotsTaken: number;
  /** The number of snapshots that failed, whether taken locally or received from a leader. */
  snapshotsFailed: number;
  snapshotsInstalled: number;
}

export function newCounters(): EventCounters {
  return {
    leaderChanges: 0,
    storageFailures: 0,
    damageFound: 0,
    clockAnomalies: 0,
    eventLoopBlockedMs: 0,
    snapshotsTaken: 0,
    snapshotsFailed: 0,
    snapshotsInstalled: 0,
  };
}

/** Updates the counters for one event that the node emitted. */
export function countEvent(counters: EventCounters, name: EventName, event: object): void {
  if (name === 'leader-changed') {
    if ('leader' in event && event.leader !== null) counters.leaderChanges += 1;
  } else if (name === 'storage-failed') counters.storageFailures += 1;
  else if (name === 'damage-found' || name === 'damage-covered') counters.damageFound += 1;
  else if (name === 'clock-anomaly') {
    const { anomaly, byMs } = event as RaftNodeEvents['clock-anomaly'][0];
    counters.clockAnomalies += 1;
    if (anomaly === 'gap') counters.eventLoopBlockedMs += byMs;
  } else if (name === 'snapshot-taken') counters.snapshotsTaken += 1;
  else if (name === 'snapshot-failed') counters.snapshotsFailed += 1;
  else if (name === 'snapshot-installed') counters.snapshotsInstalled += 1;
}

/**
 * Computes the current value of every metric that Kontiki declares. The `Metrics` type makes a missing or
 * undeclared metric a compile error.
 */
export function metricsOf(
  parts: AnyNodeParts,
  counters: EventCounters,
  admin = { calls: 0, refused: 0 },
): Metrics {
  const { replica, instruments } = parts;
  const state = replica.lastState;
  if (state === null) throw new Error('metrics are not available before the node is open');
  const running = replica.boot !== null && replica.stopped === undefined;
  const { appliedIndex } = parts.applier;
  const sessions = parts.sessions.applied;
  const { timed } = parts;
  const storage = parts.storage.stats();
  const disk = parts.disk.last;
  const archives = replica.running?.holds.status ?? [];
  const quarantined = replica.running?.quarantines.copies ?? [];
  const memory = running ? replica.running?.memory?.status() : null;
  const consistency = parts.consistency.status;
  const transport = parts.settings.transport.stats();
  const { latencies, requests } = instruments;
  const configuration = currentConfiguration(state);
  // A core whose storage failed is no longer the leader, so the peer progress in its last state is not
  // reported.
  const progress = running ? state.progress : [];
  const now = state.clockOffsetMs + instruments.clock.now();
  return {
    raft_running: bit(running),
    raft_directory_lost: bit(replica.lost !== null),
    raft_archives: archives.length,
    raft_archive_delay_seconds: Math.max(0, ...archives.map(({ behindMs }) => behindMs / 1000)),
    raft_quarantined_copies: quarantined.length,
    raft_quarantined_bytes: quarantined.reduce((sum, { bytes }) => sum + bytes, 0),
    raft_is_leader: bit(running && state.role === 'leader'),
    raft_leader_known: bit(running && state.leader !== null),
    raft_term: state.hardState.term,
    raft_leader_changes: counters.leaderChanges,
    raft_quorum_confirmed_age_seconds:
      running && state.role === 'leader' && !state.rests && state.quorumConfirmedAt !== null
        ? secondsBetween(state.quorumConfirmedAt, now)
        : null,
    raft_clock_anomalies_total: counters.clockAnomalies,
    raft_event_loop_blocked_seconds_total: counters.eventLoopBlockedMs / 1000,

    raft_last_index: state.log.lastIndex,
    raft_durable_index: state.durable.index,
    raft_commit_index: state.commitIndex,
    raft_applied_index: appliedIndex,
    raft_apply_backlog: Math.max(0, state.commitIndex - appliedIndex),
    raft_floor_index: state.log.floorIndex,
    raft_uncommitted_bytes: running ? uncommittedBytes(state) : 0,
    raft_log_cache_bytes: cacheBytes(state.log),
    raft_log_incomplete: bit(state.hardState.missing !== undefined),
    raft_damage_found_total: counters.damageFound,
    raft_repaired_entries_total: instruments.repairedEntries,

    raft_consistency_verdict: ['agreed', 'diverged', 'unknown'].map((verdict) => ({
      labels: { verdict },
      value: bit(verdict === consistency.verdict),
    })),
    raft_consistency_agreed_index: consistency.agreedIndex,
    raft_consistency_isolated: bit(consistency.isolated),

    raft_proposals_total: requests.proposal.total,
    raft_proposals_pending: pendingOf(requests.proposal),
    raft_proposals_held: parts.queue.held.length,
    raft_proposals_succeeded_total: requests.proposal.succeeded,
    raft_proposals_failed_total: byReason(requests.proposal.failedBy),
    raft_reads_total: requests.read.total,
    raft_reads_pending: pendingOf(requests.read),
    raft_reads_succeeded_total: requests.read.succeeded,
    raft_reads_failed_total: byReason(requests.read.failedBy),
    raft_requests_pending: parts.queue.unsettled + parts.reads.unsettled,

    raft_subscriptions: parts.subscriptions.size,
    raft_subscriptions_behind: parts.subscriptions.behind,
    raft_subscriptions_compacted_total: parts.subscriptions.compactions,
    raft_subscription_events_total: parts.subscriptions.delivered,

    raft_short_of_memory: bit(memory?.shortage !== undefined),
    raft_memory_used_bytes: memory?.usedBytes ?? null,
    raft_memory_capacity_bytes: memory?.capacityBytes ?? null,
    raft_handler_failures_total: [...instruments.handlerFailures].map(([handler, value]) => ({
      labels: { handler },
      value,
    })),
    ...pluginMetricDefaults,
    ...parts.plugin?.metrics?.(running),
    raft_state_machine_version: parts.versions.active.stateMachine,
    raft_state_machine_version_max: parts.versions.support.stateMachine.max,
    raft_sessions: sessions.table.size,
    raft_session_result_bytes: sessions.table.resultBytes,
    raft_session_retries_answered_total: sessions.counts.repeated,
    raft_sessions_evicted_total: sessions.counts.evicted,
    raft_sessions_expired_total: sessions.counts.expired,

    raft_timers_pending: timed.status.pending,
    raft_timers_fired_total: timed.counts.fired,
    raft_events_emitted_total: timed.counts.emitted,
    raft_event_history_bytes: timed.events.bytes,

    raft_proposal_latency_seconds: latencies.proposal.value(),
    raft_read_latency_seconds: latencies.read.value(),
    raft_append_latency_seconds: latencies.append.value(),
    raft_commit_latency_seconds: latencies.commit.value(),
    raft_apply_latency_seconds: latencies.apply.value(),
    raft_state_machine_apply_seconds: latencies.stateMachine.value(),
    storage_write_latency_seconds: latencies.storageWrite.value(),
    storage_sync_latency_seconds: storage.syncLatency,

    raft_peer_match_lag: perPeer(progress, ({ matchIndex }) => Math.max(0, state.log.lastIndex - matchIndex)),
    raft_peer_inflight_messages: perPeer(progress, ({ inflight }) => inflight.length),
    raft_peer_inflight_bytes: perPeer(progress, ({ inflightBytes }) => inflightBytes),
    raft_peer_mode: progress.map((peer) => ({ labels: { ...labelsOf(peer), mode: peer.mode }, value: 1 })),
    raft_peer_contact_age_seconds: perPeer(progress, ({ contactAt, member }) =>
      contactAt === null
        ? null
        : secondsBetween(contactAt, state.rests && isInContact(state, member) ? state.now : now),
    ),
    raft_peer_snapshot_acknowledged_bytes: perPeer(progress, ({ transfer }) =>
      transfer === null ? null : (transfer.acknowledgedOffset ?? 0),
    ),
    raft_peer_snapshot_size_bytes: perPeer(progress, ({ transfer }) => transfer?.snapshot.size ?? null),

    raft_snapshot_index: state.snapshot?.index ?? 0,
    raft_snapshot_bytes: state.snapshot?.size ?? 0,
    raft_snapshots_taken_total: counters.snapshotsTaken,
    raft_snapshots_installed_total: counters.snapshotsInstalled,
    raft_snapshots_failed_total: counters.snapshotsFailed,
    raft_snapshots_failing: parts.taker.failures?.count ?? 0,
    raft_snapshot_transfers: progress.filter(({ mode }) => mode === 'snapshot').length,
    raft_snapshot_receiving: bit(state.receiving !== null),
    raft_snapshot_received_bytes: state.receiving?.writtenOffset ?? null,
    raft_snapshot_receiving_size_bytes: state.receiving?.snapshot.size ?? null,

    raft_membership_voters: configuration.voters.length,
    raft_membership_learners: configuration.learners.length,
    raft_membership_joint: bit(isJoint(configuration)),
    raft_membership_changing: bit(state.change !== null),
    raft_newcomers: state.newcomers.length,

    raft_messages_dropped_total: byReason(Object.entries(instruments.drops())),
    transport_messages_sent_total: transport.messagesSent,
    transport_messages_received_total: transport.messagesReceived,
    transport_sent_bytes_total: transport.bytesSent,
    transport_received_bytes_total: transport.bytesReceived,
    transport_messages_dropped_total: byReason([
      ['unknown-peer', transport.droppedUnknownPeer],
      ['queue-full', transport.droppedQueueFull],
      ['disconnected', transport.droppedDisconnected],
    ]),
    transport_bad_frames_total: transport.badFrames,
    transport_refused_handshakes_total: transport.refusedHandshakes,
    transport_refusals_total: byReason(Object.entries(transport.refusals ?? {})),
    transport_clients: transport.clients ?? 0,
    transport_client_connections: transport.clientConnections ?? 0,
    transport_admin_calls_total: admin.calls,
    transport_admin_refused_total: admin.refused,
    transport_queued_bytes: transport.queuedBytes,
    transport_plain_accepted: transport.plain === undefined ? 0 : 1,
    transport_revoked_list_invalid: bit(typeof transport.callers?.revokedProblem === 'string'),
    transport_certificate_expiry_timestamp_seconds: earliestExpiries(transport.certificates ?? []),

    storage_writes_pending: storage.pendingWrites,
    storage_writes_total: storage.writes,
    storage_blocks_total: storage.blocks,
    storage_syncs_total: storage.syncs,
    storage_written_bytes_total: storage.bytesWritten,
    storage_raw_bytes_total: storage.rawBytes,
    storage_failures_total: counters.storageFailures,
    storage_free_bytes: disk !== null && Number.isFinite(disk.freeBytes) ? disk.freeBytes : null,
    storage_reserve_bytes: disk?.reserveBytes ?? null,
    storage_nearly_full: bit(disk?.nearlyFull ?? false),
  };
}

const bit = (flag: boolean): number => (flag ? 1 : 0);

function secondsBetween(fromMs: number, toMs: number): number {
  return Math.max(0, toMs - fromMs) / 1000;
}

function pendingOf({ total, succeeded, failed }: RequestTally): number {
  return total - succeeded - failed;
}

function byReason(counts: Iterable<readonly [string, number]>): MetricSample<'reason'>[] {
  return [...counts].map(([reason, value]) => ({ labels: { reason }, value }));
}

type PeerLabels = { readonly peer: string; readonly incarnation: string };

/**
 * Returns a peer's metric labels. The incarnation is included because an id can appear twice while a wiped
 * member is being replaced.
 */
function labelsOf({ member }: Progress): PeerLabels {
  return { peer: member.id, incarnation: member.incarnation };
}

/** Returns one sample per peer, omitting the peers for which `value` returns null. */
function perPeer(
  peers: readonly Progress[],
  value: (peer: Progress) => number | null,
): MetricSample<keyof PeerLabels>[] {
  return peers.flatMap((peer) => {
    const sample = value(peer);
    return sample === null ? [] : [{ labels: labelsOf(peer), value: sample }];
  });
}

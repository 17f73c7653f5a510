import type { HistogramValue } from './histogram.ts';

/**
 * The definition of one metric. `node.metrics()`, the Prometheus and OpenTelemetry adapters, and
 * docs/reference/metrics.md are derived from these definitions.
 */
export interface MetricDefinition {
  /**
   * The metric type. A counter only increases while the node runs, a gauge is a current value, and a
   * histogram records durations.
   */
  readonly kind: 'counter' | 'gauge' | 'histogram';
  readonly unit: 'seconds' | 'bytes' | 'entries' | 'index' | 'term' | 'yes=1' | 'count';
  readonly help: string;
  /** The label names. A metric with labels is a list of samples, one for each combination of label values. */
  readonly labels?: readonly string[];
  /**
   * Set for a metric that does not always apply, such as one that only a leader has. The metric's value is
   * null while it does not apply.
   */
  readonly sometimes?: true;
}

/**
 * All metrics of a node, keyed by Prometheus name. The names follow the Prometheus conventions: they end in
 * the base unit, and counters end in `_total`. The only exception is `raft_leader_changes`.
 */
export const metricCatalogue = {
  // ---- replica status
  raft_running: {
    kind: 'gauge',
    unit: 'yes=1',
    help: 'Whether the storage is open and the replica is running; 0 while the storage is being reopened and after the replica stops.',
  },
  raft_directory_lost: {
    kind: 'gauge',
    unit: 'yes=1',
    help: 'Whether the data directory was deleted while the replica ran. Its process may then hold the last copy.',
  },
  raft_archives: {
    kind: 'gauge',
    unit: 'count',
    help: 'The archives that have followed the log within a week, and since the replica started.',
  },
  raft_archive_delay_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    help: 'The time since the slowest archive last had every committed entry; 0 without an archive.',
  },
  raft_quarantined_copies: {
    kind: 'gauge',
    unit: 'count',
    help: 'Number of storages, logs and states that the replica keeps in quarantine. A whole storage counts in each of its groups.',
  },
  raft_quarantined_bytes: { kind: 'gauge', unit: 'bytes', help: 'The size of the quarantined copies.' },
  raft_is_leader: { kind: 'gauge', unit: 'yes=1', help: 'Whether this replica is the leader.' },
  raft_leader_known: {
    kind: 'gauge',
    unit: 'yes=1',
    help: 'Whether this replica is the leader or knows which replica is.',
  },
  raft_term: { kind: 'gauge', unit: 'term', help: 'The current term.' },
  raft_leader_changes: {
    kind: 'counter',
    unit: 'count',
    help: 'Number of times this replica learned of a new leader; losing a leader does not count.',
  },
  raft_quorum_confirmed_age_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    sometimes: true,
    help: 'On the leader, time since it sent the latest heartbeat round that a quorum acknowledged. It steps down when this reaches the minimum election timeout.',
  },
  raft_clock_anomalies_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Number of times the monotonic clock went backwards, jumped forwards, or diverged from the wall clock, or the event loop was blocked.',
  },
  raft_event_loop_blocked_seconds_total: {
    kind: 'counter',
    unit: 'seconds',
    help: 'Time for which the event loop was blocked, or the process paused; counts blocks that delay a timer by more than raft.clockGapMs.',
  },

  // ---- log
  raft_last_index: { kind: 'gauge', unit: 'index', help: 'Index of the last log entry.' },
  raft_durable_index: {
    kind: 'gauge',
    unit: 'index',
    help: 'Index of the last entry that is durable on this replica.',
  },
  raft_commit_index: { kind: 'gauge', unit: 'index', help: 'Index of the last entry known to be committed.' },
  raft_applied_index: {
    kind: 'gauge',
    unit: 'index',
    help: 'Index of the last entry that the state machine has applied.',
  },
  raft_apply_backlog: {
    kind: 'gauge',
    unit: 'entries',
    help: 'Committed entries that the state machine has not applied yet.',
  },
  raft_floor_index: {
    kind: 'gauge',
    unit: 'index',
    help: 'The compaction point: the log begins after this index, and a snapshot covers all entries up to it.',
  },
  raft_uncommitted_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'On the leader, bytes appended but not yet committed; limited by raft.uncommittedBytesMax.',
  },
  raft_log_cache_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Bytes of recent log entries cached in memory.',
  },
  raft_log_incomplete: {
    kind: 'gauge',
    unit: 'yes=1',
    help: 'Whether the disk lost entries that this replica may have acknowledged; it does not campaign until they are recovered.',
  },
  raft_damage_found_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Number of times the log was found damaged when the storage was opened, even if a snapshot covered the damage.',
  },
  raft_repaired_entries_total: {
    kind: 'counter',
    unit: 'entries',
    help: 'Lost log entries that were restored from peers.',
  },

  // ---- consistency between replicas
  raft_consistency_verdict: {
    kind: 'gauge',
    unit: 'yes=1',
    labels: ['verdict'],
    help: 'Whether the comparison of the replicas has this verdict: agreed, diverged or unknown.',
  },
  raft_consistency_agreed_index: {
    kind: 'gauge',
    unit: 'index',
    help: 'The last index up to which all members were found to agree.',
  },
  raft_consistency_isolated: {
    kind: 'gauge',
    unit: 'yes=1',
    help: 'Whether this replica has stopped serving because its state differs from a majority.',
  },

  // ---- requests made in this process
  raft_proposals_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Proposals made, whether pending, succeeded or failed; includes session commands and opening and closing sessions.',
  },
  raft_proposals_pending: {
    kind: 'gauge',
    unit: 'count',
    help: 'Proposals that are waiting for their outcome.',
  },
  raft_proposals_held: {
    kind: 'gauge',
    unit: 'count',
    help: "Proposals of this member's callers and clients that wait because the leader's state machine is far behind its log.",
  },
  raft_proposals_succeeded_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Proposals that completed with the result of their command.',
  },
  raft_proposals_failed_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['reason'],
    help: 'Proposals that failed; reason is the error code, which for an overload includes the limit that was reached, or not-allowed if a grant was missing.',
  },
  raft_reads_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Reads started, whether pending, succeeded or failed.',
  },
  raft_reads_pending: { kind: 'gauge', unit: 'count', help: 'Reads that are waiting for their result.' },
  raft_reads_succeeded_total: { kind: 'counter', unit: 'count', help: 'Reads that completed with a result.' },
  raft_reads_failed_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['reason'],
    help: 'Reads that failed; reason is the error code, which for an overload includes the limit that was reached, or not-allowed if a grant was missing.',
  },
  raft_requests_pending: {
    kind: 'gauge',
    unit: 'count',
    help: 'Pending proposals plus pending reads; pendingRequestsMax limits each kind separately.',
  },

  // ---- built-in state machines
  raft_short_of_memory: {
    kind: 'gauge',
    unit: 'count',
    help: 'Whether the store of keys, or the tables of a definition, are as large as some member can hold.',
  },
  raft_memory_used_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    sometimes: true,
    help: 'Estimated memory of the store of keys, or of the tables, timers and idempotency records of a definition.',
  },
  raft_memory_capacity_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    sometimes: true,
    help: 'The value of raft_memory_used_bytes at which a shortage of memory begins.',
  },
  raft_handler_failures_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['handler'],
    help: "Calls and timers whose handler failed while this replica led a definition with replicate: 'writes'.",
  },
  raft_definition_commands_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['command', 'outcome'],
    help: "Number of a definition's commands that this replica appended as the leader, and then applied. Add up all members for the cluster's count.",
  },
  raft_definition_queries_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['query', 'outcome'],
    help: "Number of times this replica ran a definition's query, for a read or a watch.",
  },
  raft_definition_tasks: {
    kind: 'gauge',
    unit: 'count',
    labels: ['queue', 'state'],
    help: "Number of a queue's waiting, running or dead tasks in this replica's state. Waiting tasks include those that are not due yet.",
  },
  raft_definition_oldest_due_task_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    labels: ['queue'],
    help: "How long a queue's oldest due task has waited since it became due, or 0 if no task is due.",
  },
  raft_definition_task_changes_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['queue', 'state'],
    help: 'Number of times that a task became waiting, running, dead, succeeded or deleted while this replica led.',
  },
  raft_definition_task_failures_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['queue'],
    help: 'Number of attempts at tasks that this replica recorded as failed while it led, because they threw, timed out or lost their worker.',
  },
  raft_definition_task_deaths_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['queue'],
    help: 'Number of tasks that this replica marked as dead while it led.',
  },
  raft_sql_writes_refused_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Number of SQL writes that this replica refused because they exceeded a limit or would have harmed a replica.',
  },
  raft_sql_writer_restarts_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Number of times the process that writes the SQL database ended or could not start.',
  },
  raft_sql_writer_paused: {
    kind: 'gauge',
    unit: 'count',
    help: 'Whether this replica applies no SQL because its disk has no room for a committed write or a snapshot.',
  },
  raft_sql_room_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    sometimes: true,
    help: 'How much one write may enlarge the SQL database, beyond its free pages, on the disks of this replica and a quorum.',
  },
  raft_sql_database_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    sometimes: true,
    help: 'Size of the SQL database, including its free pages.',
  },
  raft_sql_used_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    sometimes: true,
    help: 'Size of the pages of the SQL database that are in use.',
  },

  // ---- versions
  raft_state_machine_version: {
    kind: 'gauge',
    unit: 'count',
    help: 'The active version of the state machine, according to the entries applied on this replica.',
  },
  raft_state_machine_version_max: {
    kind: 'gauge',
    unit: 'count',
    help: 'The highest version of the state machine that the code of this replica supports.',
  },

  // ---- subscriptions
  raft_subscriptions: {
    kind: 'gauge',
    unit: 'count',
    help: 'Subscriptions that this replica serves, to its own process and to clients; limited by subscriptionsMax.',
  },
  raft_subscriptions_behind: {
    kind: 'gauge',
    unit: 'count',
    help: 'Subscriptions whose reader is slow or is catching up with the event history.',
  },
  raft_subscriptions_compacted_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Subscriptions that failed because their cursor was below the event history.',
  },
  raft_subscription_events_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Events sent to readers, counted once per subscription.',
  },

  // ---- watches
  raft_watches: {
    kind: 'gauge',
    unit: 'count',
    help: 'Watches of queries that this replica serves. Equal watches of one node or client count once.',
  },
  raft_watch_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'The memory that those watches keep, for their results and for the record of what they have read.',
  },
  raft_watch_runs_total: { kind: 'counter', unit: 'count', help: 'Runs of watched queries.' },
  raft_watch_run_seconds_total: {
    kind: 'counter',
    unit: 'seconds',
    help: "The time that those runs took. Its rate is their share of the replica's thread.",
  },

  // ---- client sessions
  raft_sessions: {
    kind: 'gauge',
    unit: 'count',
    help: 'Open client sessions, according to the entries applied on this replica.',
  },
  raft_session_result_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Bytes of results retained to answer retried session commands; limited by sessionResultBytesMax.',
  },
  raft_session_retries_answered_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Retried session commands that this replica answered with the stored result instead of applying them again.',
  },
  raft_sessions_evicted_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Sessions evicted to make space for a new one because sessionsMax was reached, as applied on this replica.',
  },
  raft_sessions_expired_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Sessions that expired after being idle for sessionTimeoutMs, as applied on this replica.',
  },

  // ---- timers and events
  raft_timers_pending: {
    kind: 'gauge',
    unit: 'count',
    help: 'Pending timers of the state machine, according to the entries applied on this replica.',
  },
  raft_timers_fired_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Timers of the state machine that fired on this replica, including during a replay.',
  },
  raft_events_emitted_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Events that the state machine emitted on this replica, including during a replay.',
  },
  raft_event_history_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Bytes of events retained for subscriptions in all streams; limited by the historyBytes of each stream.',
  },

  // ---- latency
  raft_proposal_latency_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'Time from calling propose to its result; successful proposals only.',
  },
  raft_read_latency_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'Time from calling read to its result; successful reads only.',
  },
  raft_append_latency_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'On the leader, time from appending a proposal to the log until it is durable locally.',
  },
  raft_commit_latency_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'On the leader, time from appending a proposal to the log until it is committed.',
  },
  raft_apply_latency_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'Time from learning that an entry is committed until this replica has applied it.',
  },
  raft_state_machine_apply_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: "Time spent in the state machine's apply, including the time until a returned promise settles.",
  },
  storage_write_latency_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'Time from submitting a write to the storage until it is durable.',
  },
  storage_sync_latency_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'Time the storage takes to append and sync one batch of log blocks.',
  },

  // ---- peers, reported by the leader
  raft_peer_match_lag: {
    kind: 'gauge',
    unit: 'entries',
    labels: ['peer', 'incarnation'],
    help: 'Log entries that the peer has not yet acknowledged as durable.',
  },
  raft_peer_inflight_messages: {
    kind: 'gauge',
    unit: 'count',
    labels: ['peer', 'incarnation'],
    help: 'AppendEntries messages sent to the peer and not yet acknowledged.',
  },
  raft_peer_inflight_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    labels: ['peer', 'incarnation'],
    help: 'Bytes of entries sent to the peer and not yet acknowledged.',
  },
  raft_peer_mode: {
    kind: 'gauge',
    unit: 'yes=1',
    labels: ['peer', 'incarnation', 'mode'],
    help: 'The replication mode of the peer: probe, replicate or snapshot.',
  },
  raft_peer_contact_age_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    labels: ['peer', 'incarnation'],
    help: 'Time since the leader sent the latest heartbeat that the peer acknowledged; absent before the first response.',
  },
  raft_peer_snapshot_acknowledged_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    labels: ['peer', 'incarnation'],
    help: 'Bytes that the peer has written of the snapshot being sent to it.',
  },
  raft_peer_snapshot_size_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    labels: ['peer', 'incarnation'],
    help: 'Size of the snapshot being sent to the peer.',
  },

  // ---- snapshots
  raft_snapshot_index: {
    kind: 'gauge',
    unit: 'index',
    help: 'Index of the last entry that the latest snapshot covers; 0 if there is no snapshot.',
  },
  raft_snapshot_bytes: { kind: 'gauge', unit: 'bytes', help: 'Size of the latest snapshot.' },
  raft_snapshots_taken_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Snapshots of the local state machine that were stored durably.',
  },
  raft_snapshots_installed_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Snapshots received from a leader and installed.',
  },
  raft_snapshots_failed_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Snapshots that failed while being taken or received.',
  },
  raft_snapshots_failing: {
    kind: 'gauge',
    unit: 'count',
    help: "This replica's attempts to take a snapshot that have failed in a row. The log is not compacted meanwhile.",
  },
  raft_snapshot_transfers: {
    kind: 'gauge',
    unit: 'count',
    help: 'On the leader, the number of peers that are being sent a snapshot.',
  },
  raft_snapshot_receiving: {
    kind: 'gauge',
    unit: 'yes=1',
    help: 'Whether this replica is receiving a snapshot from a leader.',
  },
  raft_snapshot_received_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    sometimes: true,
    help: 'Bytes written so far of the snapshot being received.',
  },
  raft_snapshot_receiving_size_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    sometimes: true,
    help: 'Size of the snapshot being received.',
  },

  // ---- membership
  raft_membership_voters: { kind: 'gauge', unit: 'count', help: 'Voters in the current configuration.' },
  raft_membership_learners: { kind: 'gauge', unit: 'count', help: 'Learners in the current configuration.' },
  raft_membership_joint: {
    kind: 'gauge',
    unit: 'yes=1',
    help: 'Whether the configuration is joint, so that every decision needs a majority of both the old and the new voters.',
  },
  raft_membership_changing: {
    kind: 'gauge',
    unit: 'yes=1',
    help: 'Whether this replica is running a membership change as leader.',
  },
  raft_newcomers: { kind: 'gauge', unit: 'count', help: 'Replicas that recently asked to join the cluster.' },

  // ---- messages
  raft_messages_dropped_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['reason'],
    help: 'Messages that the Raft core received and ignored, by reason.',
  },
  transport_messages_sent_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Messages added to a send queue.',
  },
  transport_messages_received_total: { kind: 'counter', unit: 'count', help: 'Messages received intact.' },
  transport_sent_bytes_total: {
    kind: 'counter',
    unit: 'bytes',
    help: 'Bytes of messages sent, as encoded on the wire.',
  },
  transport_received_bytes_total: {
    kind: 'counter',
    unit: 'bytes',
    help: 'Bytes of messages received, as encoded on the wire.',
  },
  transport_messages_dropped_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['reason'],
    help: 'Messages that were not sent, by reason: unknown-peer, queue-full or disconnected.',
  },
  transport_bad_frames_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Connections closed because of invalid bytes, plus messages that could not be encoded as a valid frame.',
  },
  transport_refused_handshakes_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Handshakes refused by either side.',
  },
  transport_refusals_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['reason'],
    help: 'Handshakes refused by either side, by reason: not-trusted, other-cluster, not-kontiki and others.',
  },
  transport_clients: {
    kind: 'gauge',
    unit: 'count',
    help: 'Connected clients that are not cluster members.',
  },
  transport_client_connections: {
    kind: 'gauge',
    unit: 'count',
    help: 'Connections from client processes, which the transport option clientConnectionsMax limits.',
  },
  transport_admin_calls_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Admin calls from callers with the admin right.',
  },
  transport_admin_refused_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Admin calls that were refused because the caller lacked the admin right.',
  },
  transport_queued_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Bytes waiting to be sent, summed over all peers.',
  },
  transport_plain_accepted: {
    kind: 'gauge',
    unit: 'count',
    help: 'It is 1 while a member with a secret or certificates also accepts connections without them, because of KONTIKI_PLAIN or the option plain.',
  },
  transport_revoked_list_invalid: {
    kind: 'gauge',
    unit: 'count',
    help: "It is 1 while a member's list of revoked callers cannot be read or has a mistake, so that a revocation may have no effect.",
  },
  transport_certificate_expiry_timestamp_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    labels: ['role'],
    help: 'When the first TLS certificate of each role (own, chain or authority) expires, in seconds since the Unix epoch. The role credential is the credential of a client instance.',
  },

  // ---- storage, summed over all groups that share it
  storage_writes_pending: {
    kind: 'gauge',
    unit: 'count',
    help: 'Writes submitted to the storage and not yet durable.',
  },
  storage_writes_total: { kind: 'counter', unit: 'count', help: 'Writes that became durable.' },
  storage_blocks_total: { kind: 'counter', unit: 'count', help: 'Log blocks written.' },
  storage_syncs_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Syncs of the log; writes that queue up during one sync share the next.',
  },
  storage_written_bytes_total: {
    kind: 'counter',
    unit: 'bytes',
    help: 'Bytes of log blocks written, after compression.',
  },
  storage_raw_bytes_total: {
    kind: 'counter',
    unit: 'bytes',
    help: 'Bytes of log blocks written, before compression.',
  },
  storage_failures_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Number of times the storage failed and was reopened.',
  },
  storage_free_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    sometimes: true,
    help: "Free space on the storage's disk, measured at most one second before the last write.",
  },
  storage_reserve_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    sometimes: true,
    help: 'The free space below which the replica stops accepting entries (docs/reference/disk-space.md).',
  },
  storage_nearly_full: {
    kind: 'gauge',
    unit: 'yes=1',
    help: 'Whether free space is below the reserve; the replica then accepts no entries, and leads only if no other replica can.',
  },
} as const satisfies Readonly<Record<string, MetricDefinition>>;

export type MetricName = keyof typeof metricCatalogue;

/** One sample of a labelled metric. */
export interface MetricSample<Label extends string = string> {
  readonly labels: Readonly<Record<Label, string>>;
  readonly value: number;
}

type ValueOf<Definition extends MetricDefinition> = Definition['kind'] extends 'histogram'
  ? HistogramValue
  : Definition extends { readonly labels: readonly (infer Label extends string)[] }
    ? readonly MetricSample<Label>[]
    : Definition extends { readonly sometimes: true }
      ? number | null
      : number;

/**
 * A plain-data snapshot of a node's metrics, keyed by name. See docs/reference/metrics.md for their units and meaning.
 */
export type Metrics = ValuesOf<typeof metricCatalogue>;

export type ValuesOf<Catalogue extends Readonly<Record<string, MetricDefinition>>> = {
  readonly [Name in keyof Catalogue]: ValueOf<Catalogue[Name]>;
};

# Prometheus alerting rules for Kontiki. docs/guide/monitoring.md explains how to load them.
#
# Storage and transport metrics describe a whole process, and are repeated for each of its groups. The rules
# drop the `group` label from those, so that one full disk raises one alert.
groups:
  - name: kontiki
    rules:
      - alert: KontikiNoLeader
        expr: raft_leader_known == 0 and raft_running == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Replica {{ $labels.replica }} of group {{ $labels.group }} knows no leader.
          description: >-
            There is no quorum, or this replica is cut off from it, or it still waits to be added to the cluster.
            Run `kontiki status`, and start or reconnect the missing members.

      - alert: KontikiReplicaStopped
        expr: raft_running == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Replica {{ $labels.replica }} of group {{ $labels.group }} is not running.
          description: The replica has stopped, or cannot open its storage. Its log gives the reason.

      - alert: KontikiMemberUnreachable
        # A member that has never answered this leader has no contact age.
        expr: raft_peer_contact_age_seconds > 30 or (raft_peer_match_lag unless raft_peer_contact_age_seconds)
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.peer }} of group {{ $labels.group }} does not answer the leader.
          description: The group tolerates fewer failures. Unless the member is still starting, restart or reconnect it, or replace it.

      - alert: KontikiFrequentElections
        # OpenMetrics adds `_total` to the name of this counter. A regular expression for both names would make
        # `increase` fail whenever its range includes a change of the format.
        expr: increase(raft_leader_changes[15m]) > 5 or increase(raft_leader_changes_total[15m]) > 5
        labels:
          severity: warning
        annotations:
          summary: Replica {{ $labels.replica }} of group {{ $labels.group }} saw many leader changes.
          description: Look for a stalled event loop, a slow disk or packet loss, or raise the election timeout.

      - alert: KontikiDirectoryLost
        expr: max without (group) (raft_directory_lost) == 1
        labels:
          severity: critical
        annotations:
          summary: The data directory of replica {{ $labels.replica }} was deleted while it was running.
          description: Its process may hold the last copy. Keep it running, and run `kontiki status`.

      - alert: KontikiArchiveBehind
        expr: raft_archive_delay_seconds > 120 and raft_is_leader == 1
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: The archive of group {{ $labels.group }} has stopped, or is behind.
          description: The latest writes could be neither restored nor undone. See the archive's log, and `kontiki status`.

      - alert: KontikiQuarantinedCopies
        expr: max without (group) (raft_quarantined_copies) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Replica {{ $labels.replica }} keeps quarantined copies of its data.
          description: >-
            They take disk space, and too many block a start. `kontiki status` lists them, and `kontiki quarantine`
            deletes them.

      - alert: KontikiLogIncomplete
        expr: raft_log_incomplete == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Replica {{ $labels.replica }} of group {{ $labels.group }} has lost log entries.
          description: >-
            The disk lost data, and the other members have not repaired the log. Make sure that they are running,
            and see docs/reference/damage.md.

      - alert: KontikiSnapshotsFailing
        expr: raft_snapshots_failing > 2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Replica {{ $labels.replica }} of group {{ $labels.group }} cannot take snapshots.
          description: Its log grows, and it can make no backup. `kontiki status` and its log give the error.

      - alert: KontikiDiskNearlyFull
        expr: max without (group) (storage_nearly_full) == 1
        labels:
          severity: critical
        annotations:
          summary: The disk of replica {{ $labels.replica }} is nearly full.
          description: The replica accepts no entries. Free some space, and see docs/reference/disk-space.md.

      - alert: KontikiSqlRoomLow
        # Inserts use the free pages of the database before they enlarge it.
        expr: (raft_sql_room_bytes + raft_sql_database_bytes - raft_sql_used_bytes) * 10 < raft_sql_used_bytes
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The SQL database of replica {{ $labels.replica }} has room to grow by less than a tenth.
          description: >-
            Inserts will soon fail with SQLITE_FULL. Enlarge the disks, delete rows, or end a long reader, and see
            docs/reference/disk-space.md.

      - alert: KontikiShortOfMemory
        expr: raft_short_of_memory == 1
        labels:
          severity: critical
        annotations:
          summary: Replica {{ $labels.replica }} reports that a member of group {{ $labels.group }} is short of memory.
          description: >-
            `kontiki status` names the member, and what takes the most. Delete keys or rows, or give it a larger heap,
            and see docs/guide/troubleshooting.md#a-member-is-short-of-memory.

      - alert: KontikiHandlerFailing
        # A failing timer is retried at least every five minutes, so it keeps this alert firing. The series of a
        # handler begins with its first failure, which `increase` does not see.
        expr: >-
          sum by (job, group, handler) (increase(raft_handler_failures_total[10m]) > 0
          or (raft_handler_failures_total unless last_over_time(raft_handler_failures_total[1d] offset 10m)))
        labels:
          severity: warning
        annotations:
          summary: The command or timer {{ $labels.handler }} of group {{ $labels.group }} has failed.
          description: >-
            The leader's log has the stack, and `kontiki status` shows a timer that keeps failing. See
            docs/guide/troubleshooting.md#a-command-or-timer-fails.

      - alert: KontikiTasksDead
        # Only the leader's state is current. The range bridges an election.
        expr: >-
          max by (job, group, queue) (raft_definition_tasks{state="dead"}
          and ignoring (queue, state) max_over_time(raft_is_leader[1m]) == 1) > 0
        labels:
          severity: warning
        annotations:
          summary: The queue {{ $labels.queue }} of group {{ $labels.group }} has {{ $value }} dead tasks.
          description: >-
            `kontiki tasks retry QUEUE` shows their errors, and retries them once you confirm. See
            docs/guide/troubleshooting.md#tasks-are-dead-or-wait.

      - alert: KontikiTasksWaiting
        expr: >-
          max by (job, group, queue) (raft_definition_oldest_due_task_seconds
          and ignoring (queue) max_over_time(raft_is_leader[1m]) == 1) > 600
        labels:
          severity: warning
        annotations:
          summary: A task of the queue {{ $labels.queue }} of group {{ $labels.group }} has been due for more than 10 minutes.
          description: >-
            The queue, or one of its groups, has no workers or too few. See
            docs/guide/troubleshooting.md#tasks-are-dead-or-wait.

      - alert: KontikiReplicasDiverged
        expr: raft_consistency_verdict{verdict="diverged"} == 1
        labels:
          severity: critical
        annotations:
          summary: Replica {{ $labels.replica }} found that the states of group {{ $labels.group }} differ.
          description: Run `kontiki check` to find the member that differs, and see docs/reference/consistency.md.

      - alert: KontikiConsistencyUnknown
        # The verdict of a cluster with one member is always unknown.
        expr: >-
          raft_consistency_verdict{verdict="unknown"} == 1
          and ignoring (verdict) (raft_membership_voters + raft_membership_learners > 1)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Replica {{ $labels.replica }} cannot compare the states of group {{ $labels.group }}.
          description: >-
            A member is down or behind, or only the bytes of snapshots differ. See
            docs/reference/consistency.md.

      - alert: KontikiCertificateExpiring
        expr: min without (group) (transport_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: A certificate or credential of replica {{ $labels.replica }} ({{ $labels.role }}) expires soon or has expired.
          description: >-
            No connection can be made once it has expired. Renew it, as in docs/guide/tls.md or
            docs/guide/credentials.md.

      - alert: KontikiRevokedListInvalid
        expr: max without (group) (transport_revoked_list_invalid) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Replica {{ $labels.replica }} cannot use all of its list of revoked callers.
          description: >-
            It may accept a revoked caller. `kontiki status` names the mistake. Correct the list before the replica
            restarts, as in docs/guide/credentials.md.

      - alert: KontikiPlainAccepted
        expr: max without (group) (transport_plain_accepted) == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Replica {{ $labels.replica }} still accepts connections without credentials.
          description: >-
            Every host that reaches its port can act as a member. Finish the rounds in docs/guide/secret.md, which
            end by removing KONTIKI_PLAIN.

  - name: kontiki-service
    rules:
      - alert: KontikiClusterDown
        # A process that is down exports nothing, so this looks for the scrape jobs that had replicas within the last day.
        # After that day, the alert keeps firing for as long as the job has targets.
        expr: >-
          (count by (job) (last_over_time(raft_running[1d]))
          or (count by (job) (ALERTS{alertname="KontikiClusterDown"}) and on (job) up))
          unless on (job) raft_running
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No member of {{ $labels.job }} exports metrics.
          description: All members are down, or Prometheus cannot reach them. Run `kontiki status`.

      - alert: KontikiInstanceNotReady
        expr: service_ready == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Instance {{ $labels.replica }} cannot use the cluster.
          description: Its log and its readiness probe give the reason.

      - alert: KontikiJobFailing
        # With the default retries, three failures give up an occurrence. A single one counts if no success follows it.
        expr: >-
          max by (job, name) (coordination_job_consecutive_failures) >= 3
          or (max by (job, name) (min_over_time(coordination_job_consecutive_failures[15m])) > 0
          and on (job, name) coordination_job_consecutive_failures > 0)
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Job {{ $labels.name }} is failing.
          description: Run `kontiki jobs` to see its last error. The alert ends with the next successful run.

      - alert: KontikiJobHung
        expr: coordination_job_running_seconds > 3600
        labels:
          severity: warning
        annotations:
          summary: Job {{ $labels.name }} has been running on {{ $labels.replica }} for over an hour.
          description: Restart that instance, and give the job a `timeoutMs`. For longer jobs, raise the threshold.

      - alert: KontikiJobOverdue
        # The minimum ignores one instance whose date is ahead.
        expr: min by (job, name) (coordination_job_overdue_seconds) > 600
        labels:
          severity: warning
        annotations:
          summary: Job {{ $labels.name }} is more than 10 minutes late.
          description: An earlier run hangs, or the dates of the instances disagree. Run `kontiki jobs`.

      - alert: KontikiMigrationNotApplied
        # A service calls the group of its database `sql`. Other groups may keep an old version on purpose.
        expr: >-
          max by (job) (raft_state_machine_version_max{group="sql"})
          > max by (job) (raft_state_machine_version{group="sql"})
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A migration of {{ $labels.job }} is not applied.
          description: It fails, or a member still lacks it. Run `kontiki status`, and see docs/reference/migrations.md.

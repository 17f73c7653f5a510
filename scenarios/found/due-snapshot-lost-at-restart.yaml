# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# A crash interrupts a snapshot after the state machine has committed the entry that made it due. That entry is not
# applied again, so the restarted replica has to notice by itself that the snapshot is missing.
name: due-snapshot-lost-at-restart
description: A persistent state machine restarts while its snapshot is being written, and must take it again.

cluster:
  failover: {crashes-reported: 0%}
  replicas: 1
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  snapshots: {entries: 20, keep-entries: 0}
  persistence: {sync-latency: 3s}

workload:
  clients: 2
  operations-per-second: 25
  timeout: 1s

duration: 2s

timeline:
  - at: 1900ms
    for: 50ms
    crash: n1

expect:
  # Two snapshots may follow the restart, and each waits for two slow syncs.
  recovery-within: 20s

# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Watches start now, in the past, in the future and from a listing. Their replicas are cut off and restarted, and
# catch up from snapshots. The values are large and some readers are slow, so they run out of credit, and the
# history is short. Every watch must deliver exactly the changes in the log, or fail with `Compacted`.
name: watches
description: Watches follow a short history of large values, while their replicas fail and install snapshots.

cluster:
  replicas: 3
  election-timeout: 300ms..600ms
  heartbeat: 60ms
  snapshots: {entries: 100, keep-entries: 0}

workload:
  clients: 1
  operations-per-second: 5
  coordination: {clients: 2, members: 2, history-revisions: 20, watchers-max: 2, value-size: 64KiB}

duration: 10s

timeline:
  - at: 1s
    for: 2500ms
    partition: one follower
  - at: 4500ms
    for: 1500ms
    partition: leader
  - at: 7500ms
    for: 1s
    crash: leader

expect:
  unavailable-at-most: 6s
  recovery-within: 15s

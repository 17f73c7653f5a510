# yaml-language-server: $schema=../schema/scenario.schema.json
#
# One hour of constant load with a snapshot every 120 entries, about thirty per replica. Log length and disk
# usage must not grow over time: entries covered by a snapshot are discarded from memory and disk. Every ten
# minutes replicas crash, with or without power loss, and recover from a snapshot plus the rest of the log.
#
# The load is low and the timeouts are long only to make an hour cheap to simulate.
name: compaction-hour
description: One virtual hour of constant load, during which log length and disk usage stay bounded.

cluster:
  replicas: 3
  election-timeout: 2s..4s
  heartbeat: 1s
  segment: 64KiB
  snapshots: {entries: 120, keep-entries: 30}

workload:
  clients: 2
  operations-per-second: 1
  keys: 20

duration: 60m

timeline:
  - at: 10m
    for: 5s
    crash: one follower
  - at: 20m
    for: 5s
    crash: leader
  - at: 30m
    for: 5s
    crash: {on: one follower, power: true}
  - at: 40m
    for: 5s
    crash: {on: all, power: true}
  # The partition outlasts the retained log, so the follower must catch up from a snapshot.
  - at: 50m
    for: 5m
    partition: one follower

expect:
  log-at-most: 180
  # Space for the old and the new snapshot at once (at least 64 KiB each), plus the log segments.
  disk-at-most: 288KiB
  unavailable-at-most: 30s
  recovery-within: 30s

# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The leader's only snapshot of a rarely written group was deleted. The leader then failed to send it for ever, and took no new
# one. Seed 1232601857 has that timing.
name: leader-loses-its-snapshot-file
description: A follower catches up although the leader's snapshot file has disappeared.
cluster:
  replicas: 3
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  snapshots:
    entries: 10
    keep-entries: 0
  limits:
    message: 1KiB
    window: 4KiB
    disk-backlog: 5KiB
    uncommitted: 1KiB
  groups: 3
  segment: 4KiB
  sessions:
    timeout: 8s
  options:
    node:
      storageStallMs: 150
      applyStallMs: 150
    raft:
      clockGapMs: 20
  hooks: {}
network:
  loss: 3%
  duplicate: 0%
workload:
  clients: 2
  operations-per-second: 10
  keys: 1
  timeout: 300ms
  reads-at: all
expect:
  memory-bounded: true
  recovery-within: 30s
duration: 5s
timeline:
  - at: 300ms
    for: 4700ms
    partition: minority
  - at: 801ms
    disk:
      on: n2
      rot: snapshots
      places: 3
  - at: 984ms
    for: 395ms
    crash:
      on: n2
      power: true
  - at: 1362ms
    for: 1955ms
    close: leader
  - at: 1556ms
    for: 3381ms
    partition: leader
  - at: 2570ms
    disk:
      on: n2
      rot: snapshots
      places: missing-file
  - at: 3130ms
    consistency:
      on: n1
      do: corrupt
  - at: 3176ms
    consistency:
      on: n2
      do: repair
      from: n1
  - at: 3604ms
    consistency:
      on: n3
      do: repair
      from: n1
  - at: 4438ms
    for: 562ms
    partition:
      on: one follower
      direction: incoming

# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Disks fill up instantly, so replicas have no time to stop accepting entries first. A follower's disk fills
# first, which only delays replication to it. Then the leader's disk fills, and it steps down in favour of a
# replica that can write. Finally all disks fill, so writes are refused and nothing is acknowledged. Whenever
# space is freed, the replica reopens its storage, continues from what is on disk and catches up, regardless
# of what the failed write left behind.
name: disk-full-at-once
description: Disks fill up without warning on a follower, the leader, then all replicas; writes resume once space is free.

cluster:
  replicas: 3

workload:
  clients: 5
  operations-per-second: 50

duration: 60s

timeline:
  - at: 5s
    for: 6s
    disk: {on: one follower, full: true}
  - at: 18s
    for: 8s
    disk: {on: leader, full: true}
  - at: 34s
    for: 6s
    disk: {on: all, full: true}

expect:
  storage-reopened: true
  new-leader-within: 4s
  unavailable-at-most: 12s
  recovery-within: 10s

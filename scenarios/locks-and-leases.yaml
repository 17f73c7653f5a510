# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Coordinators in clients and inside the members compete for two locks, while leaders are cut off, paused and
# killed. Holders are paused past their leases, and some crash. A running holder must stop before its lock is
# granted again, and fencing must stop a paused one. The repeated elections are closer together than the time to
# live, so a lease that each election renewed would never expire.
name: locks-and-leases
description: Coordinators hold locks through pauses, partitions and repeated elections.

cluster:
  replicas: 3
  election-timeout: 300ms..600ms
  heartbeat: 60ms
  snapshots: {entries: 100, keep-entries: 20}

workload:
  clients: 2
  operations-per-second: 5
  coordination: {clients: 2, members: 2, ttl: 1500ms}

duration: 16s

timeline:
  - at: 1s
    for: 2500ms
    partition: leader
  - at: 4500ms
    for: 2500ms
    pause: leader
  - at: 8s
    transfer-leadership: one follower
    every: 700ms
    times: 6
  - at: 13s
    for: 1s
    crash: leader

expect:
  unavailable-at-most: 6s
  recovery-within: 15s

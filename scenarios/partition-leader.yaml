# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The leader is partitioned for 30 seconds. The two followers receive no heartbeats, and one of them wins an
# election. The old leader briefly still acts as leader, but it has no quorum, so it must not acknowledge any
# new proposal, and it steps down (CheckQuorum). When the partition heals it sees a higher term, truncates the
# entries that only it holds, and follows the new leader.
name: partition-leader
description: The leader is partitioned for 30 s; the majority elects a new one within 2 s.

cluster:
  replicas: 3

workload:
  clients: 5
  operations-per-second: 100
  outside: all

duration: 1m

timeline:
  - at: 10s
    for: 30s
    partition: leader

expect:
  new-leader-within: 2s
  step-down-within: 2s
  unavailable-at-most: 4s
  recovery-within: 5s

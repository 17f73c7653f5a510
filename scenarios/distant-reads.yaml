# yaml-language-server: $schema=../schema/scenario.schema.json
#
# With three voters, a follower's ReadIndex request confirms the leader without a heartbeat round. The links are slow,
# so several requests are in flight whenever a fault strikes, and a paused leader finds old ones when it resumes.
name: distant-reads
description: Reads on all three members stay linearizable over slow links, through kills, pauses and partitions.

cluster:
  replicas: 3

workload:
  clients: 12
  operations-per-second: 120
  keys: 6
  mix: {read: 6, write: 2, cas: 1}
  timeout: 1s
  reads-at: each
  writes-at: each

duration: 30s

timeline:
  - {at: 0s, for: 30s, network: {on: all, latency: 8ms..12ms}}
  - {at: 2s, for: 2s, pause: leader}
  - {at: 6s, for: 1s, crash: leader}
  - {at: 11s, for: 2s, partition: leader}
  - {at: 16s, for: 1s, pause: one follower}
  - {at: 18s, for: 500ms, crash: one follower}
  - {at: 22s, for: 2s, partition: {on: leader, from: one follower}}
  - {at: 26s, for: 2s, pause: leader}

expect:
  unavailable-at-most: 6s
  recovery-within: 10s

# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A quiescent leader compacts its log, and wakes because it has a write in progress. Its timers once started from the time of
# its last input, and were already overdue. Seed 1751838159 has that timing.
name: idle-leader-wakes-in-the-past
description: The timers of a group that ends its quiescence start from the present.
cluster:
  replicas: 3
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  snapshots: {entries: 3, keep-entries: 5}
  codec: gzip
  groups: 4
  deletes-logs: false
  sessions: {timeout: 8s}
  segment: 4KiB
  scrub: 2s
  hooks: {digest: true, migration: {fails: 80%, takes: 20ms..30ms, blocks: false}, refused-timers: 70%, stamps: true}
  persistence: {}
  slices: {steps: 1}
network: {loss: 1%, duplicate: 5%, tcp: {buffer: 2KiB, resets: 0.1%, reconnect: 10ms..200ms}}
disk: {latency: 1ms..20ms}
workload:
  sessions: true
  lost-answers: 10%
  local-reads: true
  clients: 5
  operations-per-second: 5
  keys: 1
  timeout: 1s
  reads-at: all
  calls: {per-second: 10, kinds: [snapshot, backup, transfer, update, probe, misuse], admin: true}
  outside: all
expect: {telemetry: true, recovery-within: 30s}
duration: 8s
timeline:
  - {at: 0ms, upgrade: {on: all, do: deploy, version: 3}}
  - {at: 0ms, for: 3966ms, crash: n1}
  - {at: 31ms, for: 1507ms, group: {name: g2, do: close, on: 1 random}}
  - {at: 853ms, for: 471ms, every: 1423ms, times: 2, burst: 47, group: {name: g3, do: recreate}}
  - {at: 864ms, for: 306ms, crash: {on: n2, power: false}}
  - {at: 2550ms, upgrade: {on: leader, do: activate, version: 3}}

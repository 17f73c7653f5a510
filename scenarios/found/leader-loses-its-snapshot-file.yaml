# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# The leader's only snapshot of a rarely written group was deleted. The leader then failed to send it for ever, and took no new
# one. The writes here suffice for one snapshot, but not for a second.
name: leader-loses-its-snapshot-file
description: A follower catches up although the leader's snapshot file has disappeared.
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  snapshots: {entries: 100, keep-entries: 0}
workload:
  operations-per-second: 70
  quiet: {at: 4s, for: 4s}
expect:
  recovery-within: 10s
duration: 8s
timeline:
  - {at: 100ms, for: 6s, crash: one follower}
  - {at: 5s, disk: {on: leader, rot: snapshots, places: missing-file}}

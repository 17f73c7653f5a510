# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# Reduced from a false alarm of `kontiki fuzz`. n2 is isolated, n1 falls behind n2's compaction point, and n3 loses
# its disk. Only n2 can then be elected, and it sends no snapshot. The cluster must wait for its operator, who
# repairs n1 from n2 (docs/reference/consistency.md).
name: only-the-isolated-replica-is-current
description: The operator unblocks a cluster whose latest entries exist only in an isolated replica's snapshot.

cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  snapshots: {entries: 5, keep-entries: 0}
  hooks: {digest: true}
workload: {clients: 3, operations-per-second: 40, keys: 1, timeout: 300ms}
expect: {recovery-within: 5s}
duration: 4s
timeline:
  - {at: 100ms, consistency: {on: n2, do: corrupt}}
  - {at: 300ms, consistency: {on: leader, do: check}}
  - {at: 1s, for: 2500ms, crash: n1}
  - {at: 3s, for: 400ms, wipe: {on: n3, joins: true}}

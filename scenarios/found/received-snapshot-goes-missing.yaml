# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# A follower acknowledged a snapshot, and its full disk then failed to record the new floor. Bit rot deleted that snapshot, so
# the leader rightly found the disk rolled back. The lab took the replica's stop for a failure.
name: received-snapshot-goes-missing
description: A replica that loses an acknowledged snapshot without a trace rejoins as a new server.
cluster:
  replicas: 3
  snapshots: {entries: 30, keep-entries: 0}
  failover: {crashes-reported: 0%}
disk:
  latency: 5ms..20ms
workload:
  clients: 4
  operations-per-second: 40
expect:
  recovery-within: 30s
duration: 6s
timeline:
  - at: 100ms
    for: 3500ms
    partition: n3
  - at: 3500ms
    when: snapshot-received
    for: 1s
    disk: {on: it, full: 0B}
  - at: 4200ms
    disk: {on: n3, rot: snapshots, places: missing-file}

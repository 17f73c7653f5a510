# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A follower acknowledged a snapshot, and its full disk then failed to record the new floor. Bit rot deleted that snapshot, so
# the leader rightly found the disk rolled back. The lab took the replica's stop for a failure. Seed 70527783 has that timing.
name: received-snapshot-goes-missing
description: A replica that loses an acknowledged snapshot without a trace rejoins as a new server.
cluster:
  replicas: 3
  election-timeout: 150ms..300ms
  heartbeat: 50ms
  sizes: tiny
  groups: 3
  shards: 2
  backend: files
  codec: none
  segment: 4KiB
  scrub: 50ms
  snapshots:
    entries: 5
    keep-entries: 0
    chunk: 256B
  limits:
    cache: 0B
  reserve: 0B
  failover:
    crashes-reported: 0%
disk:
  latency: 0ms..4ms
workload:
  clients: 2
  operations-per-second: 20
  keys: 20
  mix:
    write: 1
  timeout: 300ms
expect:
  recovery-within: 30s
duration: 3s
timeline:
  - at: 600ms
    for: 2ms
    every: 70ms
    times: 30
    disk:
      on: all
      latency: 20ms..120ms
  - at: 752ms
    for: 400ms
    disk:
      on: 1 random
      full: 1KiB
  - at: 1363ms
    for: 400ms
    disk:
      on: 1 random
      full: 1KiB
  - at: 1929ms
    disk:
      on: n1
      rot: snapshots
      places: missing-file
  - at: 1930ms
    for: 44ms
    close: n1

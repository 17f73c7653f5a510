# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The first write of a recreated group failed on a full disk, after its vote had been stored but before entry 1. The replica no longer
# counted as empty, and never resumed the bootstrap. Seed 1 has that timing.
name: bootstrap-loses-its-first-entry
description: A bootstrap resumes although only the vote of its first write reached the disk.
cluster:
  failover: {crashes-reported: 0%}
  replicas: 2
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  snapshots:
    entries: 48
    keep-entries: 0
    chunk: 256B
  groups: 2
  sessions:
    timeout: 2s
  apply-latency: 0ms..4ms
  options:
    node:
      storageStallMs: 150
    raft:
      electionPriority: 0
      applyEntriesMax: 1
network:
  latency: 5ms..20ms
disk:
  latency: 1ms..20ms
workload:
  clients: 2
  operations-per-second: 5
  keys: 1
  timeout: 300ms
  reads-at: all
  calls:
    per-second: 3
    kinds:
      - local-read
      - wait
      - backup
      - transfer
      - update
      - probe
      - misuse
expect:
  recovery-within: 34s
duration: 26s
timeline:
  - at: 300ms
    for: 6700ms
    burst: 39
    crash: minority
  - at: 574ms
    for: 1695ms
    group:
      name: g2
      do: recreate
  - at: 2414ms
    for: 1389ms
    burst: 36
    group:
      name: g2
      do: close
      on: majority
  - at: 3316ms
    for: 1140ms
    every: 1304ms
    times: 2
    burst: 38
    pause: leader
  - at: 3490ms
    for: 228ms
    burst: 5
    disk:
      on: one follower
      full: 1KiB
  - at: 4383ms
    for: 306ms
    crash: all
  - at: 6342ms
    burst: 71
    disk:
      on: one follower
      fail: read
      times: 1

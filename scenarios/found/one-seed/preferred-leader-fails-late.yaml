# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A member with slow links got the leadership for its priority, and lost its quorum 8 s later. The lab took the next election
# for a majority that does not settle. Seed 5 has that timing.
name: preferred-leader-fails-late
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  snapshots:
    entries: 200
    keep-entries: 10
  members:
    - apply-latency: 0ms
      priority: 100
    - apply-latency: 2ms..10ms
      priority: 0
    - apply-latency: 0ms..2ms
      priority: 0
workload:
  clients: 2
  operations-per-second: 5
  reads-at: each
  keys: 1
  lost-answers: 1%
  service:
    checkpoint: 256KiB
    alone: true
    jobs: true
    probes: true
    shared-commits: true
expect:
  recovery-within: 30s
  majority-serves-within: 20000ms
  refusals-have-causes: true
duration: 3s
timeline:
  - at: 1387ms
    for: 151ms
    partition: n1
  - at: 1926ms
    for: 61ms
    disk:
      on: leader of sql
      hang: true
  - at: 1992ms
    for: 106ms
    crash:
      on: leader of sql
      power: true
  - at: 2790ms
    network:
      on: leader of sql
      latency: 100ms..250ms

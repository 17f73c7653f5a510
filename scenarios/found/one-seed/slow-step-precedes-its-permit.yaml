# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The lab delayed the writer's reply to a step by 30 ms, and the permit for direct steps begins after that reply. The checker
# counted the delay toward the permit's 50 ms. Seed 11 has that timing.
name: slow-step-precedes-its-permit
description: The time that a writer spends on a step does not count toward the permit that follows it.
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  spares: 2
  snapshots:
    entries: 60
    keep-entries: 0
  slices:
    steps: 50
  segment: 16KiB
  scrub: 2s
workload:
  clients: 2
  operations-per-second: 5
  reads-at: each
  keys: 1
  lost-answers: 1%
  service:
    checkpoint: 64KiB
    alone: true
    jobs: true
    clients: 2
    clients-on: n5
    probes: true
    disks:
      - 2MiB
      - 2MiB
      - 2MiB
    shared-commits: true
  bursts:
    every: 4s
expect:
  recovery-within: 30s
  refusals-have-causes: true
duration: 12s
timeline:
  - at: 500ms
    for: 11000ms
    partition: n5

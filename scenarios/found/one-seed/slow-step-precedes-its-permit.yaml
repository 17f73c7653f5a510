# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The lab delayed the writer's reply to a step, and the permit for direct steps begins after that reply. The checker counted the
# delay toward the permit's 50 ms. Seed 387 has that timing, as about one seed in a few hundred does.
name: slow-step-precedes-its-permit
description: The time that a writer spends on a step does not count toward the permit that follows it.
cluster:
  replicas: 3
workload:
  clients: 2
  operations-per-second: 20
  keys: 1
  service:
    alone: true
    jobs: false
    probes: true
    shared-commits: true
  bursts:
    every: 1s
expect:
  recovery-within: 30s
duration: 8s

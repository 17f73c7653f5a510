# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The store is full when the faults end, and refuses the put of the lab's job. The lab once concluded that the job did not run.
# Seed 526154616 has that timing.
name: job-in-a-full-store
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  spares: 2
  snapshots:
    entries: 200
    keep-entries: 10
  sessions:
    max: 9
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
    clients: 1
    clients-on: n5
    heap: 40MiB
    probes: true
expect:
  recovery-within: 30s
  refusals-have-causes: true
duration: 12s
timeline:
  - at: 500ms
    for: 11000ms
    disk:
      on: n2
      hang: true
  - at: 1258ms
    for: 1862ms
    hang:
      on: n2
      process: writer

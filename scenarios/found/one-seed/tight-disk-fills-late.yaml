# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The member with the tight disk handed over the SQL group, but went on leading the default group until its disk was full. The
# checker took the election that followed for a leadership that does not settle. Seed 4 has that timing.
name: tight-disk-fills-late
description: A leader whose tight disk fills after the settling time may be replaced.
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
  members:
    - apply-latency: 0ms
    - apply-latency: 0ms..2ms
    - apply-latency: 2ms..10ms
network:
  latency: 1ms..100ms
  regions:
    - - n1
    - - n2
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
    clients: 1
    isolate: true
    shared-commits: true
    load:
      writes-per-second: 4
      cost: 60ms
      timeout: 3s
    disks:
      - 1MiB
      - 16MiB
      - 16MiB
expect:
  recovery-within: 30s
  majority-serves-within: 20000ms
  refusals-have-causes: true
duration: 3s
timeline: []

# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The disk fills up during a snapshot, so the SQL writer pauses and the storage fails. The reopening waited for the paused command,
# which waited for the space of the unfinished snapshot. Seed 352171259 has that timing.
name: unfinished-snapshot-keeps-its-space
description: A member whose disk fills up during a snapshot becomes ready again without more space.
cluster:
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

# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The disk fills up during a snapshot, so the SQL writer pauses and the storage fails. The reopening waited for the paused command,
# which waited for the space of the unfinished snapshot. Seed 2 has that timing.
# The disks are slow and have no reserve, so that they often fill up during a snapshot.
name: unfinished-snapshot-keeps-its-space
description: A member whose disk fills up during a snapshot becomes ready again without more space.
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  snapshots:
    entries: 30
    keep-entries: 0
  slices:
    steps: 5
  segment: 16KiB
  reserve: 0B
disk:
  latency: 20ms..60ms
workload:
  clients: 1
  operations-per-second: 5
  keys: 1
  service:
    checkpoint: 64KiB
    disks:
      - 2MiB
      - 2MiB
      - 2MiB
  bursts:
    every: 2s
expect:
  recovery-within: 30s
duration: 30s
timeline: []

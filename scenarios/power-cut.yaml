# yaml-language-server: $schema=../schema/scenario.schema.json
#
# All replicas lose power at the same moment, a hundred times. Anything they had not synced is at risk:
# written bytes are kept, lost or torn, and new directory entries are undone. Only the disks survive, so every
# acknowledged write must be on a majority of disks at each restart. Recovery must also distinguish a torn
# write at the end of a log from corruption.
name: power-cut
description: All replicas lose power at once, 100 times, and no acknowledged write is lost.

cluster:
  replicas: 3
  segment: 64KiB
  snapshots: {entries: 200, keep-entries: 50}

workload:
  clients: 5
  operations-per-second: 40

duration: 305s

timeline:
  - at: 3s
    for: 200ms
    every: 3s
    times: 100
    crash: {on: all, power: true}

expect:
  unavailable-at-most: 6s
  recovery-within: 10s

# yaml-language-server: $schema=../schema/scenario.schema.json
#
# In each of three processes, four groups write to the same files. A failed sync affects all four, and each reopens its
# log. A slow, hung or full disk stalls all four. Bit rot affects only some groups: it hits blocks of one log, or the vote
# of one group. That group's replica rejoins as a new server, while the process keeps its identity in the other groups.
name: shared-disk
description: Four groups share each disk, which fails, hangs, fills up and rots, and no group loses data.

cluster:
  replicas: 3
  groups: 4
  segment: 64KiB
  scrub: 3s
  snapshots: {entries: 60, keep-entries: 15}

workload:
  clients: 4
  operations-per-second: 20

duration: 35s

timeline:
  - at: 2s
    disk: {on: leader, fail: sync}
  - at: 4s
    disk: {on: one follower, fail: write, times: 2}
  - at: 6s
    for: 2s
    disk: {on: leader, hang: true}
  - at: 10s
    for: 2s
    disk: {on: all, latency: 20ms..60ms}
  - at: 13s
    for: 2s
    disk: {on: leader, full: 0B}
  - at: 17s
    disk: {on: n2, rot: blocks, places: 4}
  - at: 18s
    for: 1s
    crash: n2
  # By now n2 is a member of all groups again, including any that it had to rejoin as a new server.
  - at: 26s
    for: 2s
    crash: n3
  - at: 27s
    disk: {on: n3, rot: hard-state, places: 4}
  - at: 33s
    for: 500ms
    crash: {on: all, power: true}

expect:
  unavailable-at-most: 10s
  recovery-within: 10s

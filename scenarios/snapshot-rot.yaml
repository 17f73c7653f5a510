# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Bit rot corrupts snapshots on one replica, then on a minority at once, then on each remaining replica, while clients
# write and logs are compacted. When a replica reopens its directory, the state that was only in its snapshot is gone. It
# reports the damage, votes according to the end of its log, and neither leads nor applies entries until it is repaired.
# The others send the missing range as entries if they still have them; otherwise the leader sends its snapshot.
name: snapshot-rot
description: Bit rot corrupts snapshots on one disk, then on a minority; the other replicas repair them.

cluster:
  replicas: 5
  snapshots: {entries: 120, keep-entries: 30, chunk: 1KiB}

workload:
  clients: 5
  operations-per-second: 40

duration: 60s

timeline:
  - at: 8s
    for: 1s
    crash: n2
  - at: 8500ms
    disk: {on: n2, rot: snapshots, places: 200}
  - at: 20s
    for: 2s
    crash: [n4, n5]
  - at: 21s
    disk: {on: [n4, n5], rot: snapshots, places: 200}
  - at: 34s
    for: 2s
    crash: n1
  - at: 35s
    disk: {on: n1, rot: snapshots, places: 200}
  - at: 35s
    disk: {on: n1, rot: blocks, places: 2}
  - at: 46s
    disk: {on: n3, rot: snapshots, places: 200}
  - at: 47s
    for: 1s
    crash: n3

expect:
  damage-repaired: true
  unavailable-at-most: 5s
  recovery-within: 10s

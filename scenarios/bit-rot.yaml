# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Bit rot corrupts acknowledged log blocks on one replica, then on two of five at once, while clients write. A
# replica detects the damage when it reopens its log. It reports the damage, votes according to what it had
# acknowledged rather than what it still holds, does not lead, and fetches the missing entries from the others.
# One disk rots while its replica is down, and one on the leader, which notices after a restart. The last rot
# hits replicas that neither restart nor read the affected blocks, so a background scrub must find it.
name: bit-rot
description: Bit rot corrupts acknowledged entries on one disk, then on a minority; the other replicas repair them.

cluster:
  replicas: 5
  segment: 64KiB
  scrub: 5s

workload:
  clients: 5
  operations-per-second: 40

duration: 60s

timeline:
  - at: 5s
    disk: {on: n2, rot: blocks, places: 3}
  - at: 7s
    for: 1s
    crash: n2
  - at: 15s
    for: 3s
    crash: n3
  - at: 16s
    disk: {on: n3, rot: blocks, places: 3}
  - at: 26s
    disk: {on: [n4, n5], rot: blocks, places: 3}
  - at: 28s
    for: 2s
    crash: [n4, n5]
  - at: 40s
    disk: {on: n1, rot: blocks, places: 3}
  - at: 41s
    disk: {on: n3, rot: hard-state}
  - at: 42s
    for: 1s
    crash: n1
  - at: 45s
    for: 1s
    crash: n3
  - at: 50s
    disk: {on: [n2, n5], rot: blocks, places: 3}

expect:
  damage-repaired: true
  unavailable-at-most: 5s
  recovery-within: 10s

# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The leader's disk hangs: operations neither complete nor fail. Its heartbeats continue, so no follower would
# ever campaign. The leader detects the stall, transfers leadership to a follower that has persisted something
# meanwhile, and does not campaign until its disk responds. Then both followers' disks hang: the leader has no
# transfer target, and must not acknowledge anything that is not durable on two replicas. Finally all disks are
# slow, taking most of a second per write. That is tolerable, so leadership does not move and clients are served.
name: disk-hang
description: A leader whose disk hangs transfers leadership to a healthy replica; uniformly slow disks are tolerated.

cluster:
  replicas: 3

workload:
  clients: 5
  operations-per-second: 50

duration: 80s

timeline:
  - at: 8s
    for: 10s
    disk: {on: leader, hang: true}
  - at: 26s
    for: 6s
    disk: {on: all followers, hang: true}
  - at: 40s
    for: 10s
    disk: {on: leader, hang: true}
  - at: 56s
    for: 16s
    disk: {on: all, latency: 250ms..450ms}

expect:
  new-leader-within: 4s
  unavailable-at-most: 10s
  recovery-within: 8s

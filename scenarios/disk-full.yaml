# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Free disk space drops below the reserve. On a follower, this only delays replication to it. The leader
# transfers leadership to a replica that has space. When all disks are low, proposals are refused, reads are
# still served, and the leader does not change. No disk write fails: each replica stops accepting entries
# before its disk is full, and resumes with all its data once space is free.
name: disk-full
description: Disks run low on a follower, the leader, then all replicas; each stops accepting entries before a write fails.

cluster:
  replicas: 3
  reserve: 64KiB

workload:
  clients: 8
  operations-per-second: 50
  # A client retries a refused operation until this timeout.
  timeout: 1s

duration: 66s

# The first two faults last long enough that a replica that kept accepting entries would use over a quarter of the reserve.
timeline:
  - at: 4s
    for: 16s
    disk: {on: one follower, full: 48KiB}
  - at: 25s
    for: 16s
    disk: {on: leader, full: 48KiB}
  - at: 47s
    for: 6s
    disk: {on: all, full: 48KiB}

expect:
  steps-aside: true
  unavailable-at-most: 4s
  recovery-within: 10s

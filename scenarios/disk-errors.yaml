# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Disk writes, syncs and reads fail with EIO, once or several times in a row, on the leader and on followers
# in turn. The entry cache is disabled so that entries really are read from disk. After a failed operation the
# disk's contents are unknown, so the affected replica reopens its storage and continues from what it finds.
# An affected leader becomes a follower, and the other two replicas keep serving meanwhile.
name: disk-errors
description: Disk reads, writes and syncs fail on the leader and on followers in turn, and no data is lost.

cluster:
  replicas: 3
  limits: {cache: 0B}

workload:
  clients: 5
  operations-per-second: 50

duration: 75s

timeline:
  - at: 4s
    disk: {on: leader, fail: write}
  - at: 12s
    disk: {on: one follower, fail: sync}
  - at: 20s
    disk: {on: leader, fail: sync, times: 3}
  - at: 30s
    disk: {on: all followers, fail: write, times: 3}
  - at: 40s
    disk: {on: leader, fail: read}
  - at: 50s
    disk: {on: one follower, fail: read, times: 3}
  - at: 60s
    disk: {on: all, fail: sync, times: 2}

expect:
  storage-reopened: true
  unavailable-at-most: 6s
  recovery-within: 10s

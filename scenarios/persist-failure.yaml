# yaml-language-server: $schema=../schema/scenario.schema.json
#
# One disk write fails, first on a follower and later on the leader. What a failed write left on disk is
# unknown, so it must not be retried: the replica reopens its storage and continues from what it finds. The
# follower never acknowledged the entry, and receives it again. The leader never counted itself towards the
# entry's quorum; it steps down, and a new leader is elected.
name: persist-failure
description: One disk write fails on a follower and later one on the leader, and no data is lost.

cluster:
  replicas: 3

workload:
  clients: 5
  operations-per-second: 100

duration: 45s

timeline:
  - at: 10s
    disk: {on: one follower, fail: write, times: 1}
  - at: 25s
    disk: {on: leader, fail: write, times: 1}

expect:
  storage-reopened: true
  unavailable-at-most: 4s
  recovery-within: 5s

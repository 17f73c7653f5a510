# yaml-language-server: $schema=../schema/scenario.schema.json
#
# As in an upgrade, each replica in turn is closed and a new process starts on its disk. A leader transfers leadership
# first, so clients barely notice. Then a follower and the leader are closed while their disks hang: they stop waiting
# and exit anyway, without losing acknowledged writes. Finally several disk reads in a row fail while a replica restarts.
name: rolling-restart
description: Replicas are closed and restarted one by one, and shut down even when their disks hang.

cluster:
  replicas: 3
  snapshots: {entries: 200, keep-entries: 20}

workload:
  clients: 5
  operations-per-second: 50

duration: 110s

timeline:
  - at: 4s
    for: 1s
    close: n1
  - at: 8s
    for: 1s
    close: n2
  - at: 12s
    for: 1s
    close: n3
  - at: 16s
    for: 1s
    close: leader
  - at: 20s
    for: 20s
    disk: {on: one follower, hang: true}
  - at: 21s
    for: 1s
    close: all followers
  - at: 50s
    for: 20s
    disk: {on: leader, hang: true}
  - at: 50s
    for: 1s
    close: leader
  - at: 80s
    disk: {on: one follower, fail: write}
  - at: 80s
    disk: {on: all followers, fail: read, times: 5}
  - at: 85s
    for: 1s
    close: one follower

expect:
  unavailable-at-most: 25s
  recovery-within: 15s

# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Disks lose state that must never be guessed: both copies of the term and vote, on one replica and then on two, and
# later one replica's identity. Each affected replica quarantines its storage, rejoins under its id as a new server, is
# admitted by the leader, and regains all acknowledged entries. In other steps the log databases of one replica, then of
# a minority including the leader, fail to open. Those replicas keep their identity but lose the tails of their logs.
name: lost-hard-state
description: A minority of disks lose hard state, identity or entire databases, and no acknowledged write is lost.

cluster:
  replicas: 5
  backend: level
  snapshots: {entries: 60, keep-entries: 15, chunk: 512B}

workload:
  clients: 5
  operations-per-second: 40

duration: 60s

timeline:
  - at: 3s
    for: 2s
    crash: n5
  - at: 4s
    disk: {on: n5, rot: blocks, places: all}
  - at: 7s
    for: 2s
    crash: n2
  - at: 8s
    disk: {on: n2, rot: hard-state, places: all}
  - at: 15s
    for: 2s
    crash: [n3, n4]
  - at: 16s
    disk: {on: [n3, n4], rot: hard-state, places: all}
  - at: 27s
    for: 2s
    crash: [n1, n5]
  - at: 28s
    disk: {on: [n1, n5], rot: blocks, places: all}
  # The damage happens while n5 is running, so n5 only notices it after restarting.
  - at: 39s
    disk: {on: n5, rot: identity, places: all}
  - at: 40s
    for: 1s
    crash: n5

expect:
  damage-repaired: true
  unavailable-at-most: 6s
  recovery-within: 10s

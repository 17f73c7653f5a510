# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Writes go to each replica in turn, so most must be forwarded to the leader. Forwarded requests and responses
# are lost, duplicated and reordered, so a request is often resent, but it must be proposed only once. Leaders
# are partitioned, paused and killed with requests in flight. A request already sent to the lost leader has an
# unknown outcome; one not yet sent waits for the next leader. A follower whose link to the leader is down in
# either direction cannot forward, so its clients try other replicas. A restarted follower has lost track of
# its requests, and its first new request must not be mistaken for an old one.
name: any-replica
description: Clients write to any replica, which forwards their commands to the leader, while leaders and links fail.

cluster:
  replicas: 5
  snapshots: {entries: 200, keep-entries: 50}

network: {latency: 1ms..15ms, loss: 2%, duplicate: 5%}

workload:
  clients: 8
  operations-per-second: 80
  keys: 8
  writes-at: each
  reads-at: each

duration: 50s

timeline:
  - at: 3s
    for: 3s
    partition: leader
  - at: 9s
    for: 2s
    pause: leader
  - at: 14s
    for: 1s
    crash: leader
  - at: 18s
    for: 4s
    partition: {on: leader, from: one follower, direction: incoming}
  - at: 24s
    for: 4s
    partition: {on: leader, from: one follower, direction: outgoing}
  - at: 30s
    for: 500ms
    crash: one follower
    every: 2s
    times: 3
  - at: 38s
    for: 4s
    network: {on: all, loss: 20%, duplicate: 20%}
  - at: 45s
    for: 1s
    crash: {on: leader, power: true}

expect:
  new-leader-within: 4s
  unavailable-at-most: 6s
  recovery-within: 5s

# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The cluster splits into two halves for the rest of the run, and only one replica, the bridge, reaches both.
# The leader has a quorum: its own half plus the bridge. Without PreVote, the other half would elect a leader
# through the bridge and depose the first, whose half would then do the same, forever. With PreVote, the
# bridge refuses other candidates while it is in contact with a leader. Next the leader is paused, and a
# working leader must emerge on the same network. Finally the bridge loses power. Neither half has a quorum
# without it, so nothing may be committed.
name: bridge
description: A lasting partition leaves two halves connected only through one replica; a stable leader emerges.

cluster:
  replicas: 5
  snapshots: {entries: 500, keep-entries: 200}

workload:
  clients: 5
  operations-per-second: 60

duration: 50s

timeline:
  - at: 5s
    partition: {shape: bridge, on: n3}
  - at: 20s
    for: 8s
    pause: leader
  - at: 38s
    for: 3s
    crash: {on: n3, power: true}

expect:
  settles-within: 5s
  # The paused leader may be the bridge itself.
  unavailable-at-most: 14s
  recovery-within: 5s

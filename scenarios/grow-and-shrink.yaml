# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The cluster grows from one replica to three, then five, and shrinks back to one, under load. When it grows
# from one, the only voter must stop committing alone. When it shrinks from two to one, the leaving member's
# vote is still needed for its own removal, because joint consensus requires both majorities. Along the way a
# learner is added and promoted, a voter is demoted, and a follower crashes during the changes.
name: grow-and-shrink
description: The cluster grows from one replica to five and shrinks back to one, by joint consensus, under load.

cluster:
  replicas: 1
  spares: 4
  snapshots: {entries: 60, keep-entries: 15, chunk: 512B}

workload:
  clients: 5
  operations-per-second: 30

duration: 28s

timeline:
  - at: 2s
    membership: {add: [n2, n3]}
  - at: 5s
    membership: {add: n4, add-learners: n5}
  - at: 8s
    membership: {promote: n5}
  - at: 9s
    for: 2s
    crash: one follower
  - at: 12s
    membership: {demote: n4}
  - at: 15s
    membership: {remove: [n4, n5]}
  - at: 19s
    membership: {remove: n3}
  # Shrink from two voters to one.
  - at: 23s
    membership: {remove: n2}

expect:
  membership-within: 5s
  unavailable-at-most: 4s
  recovery-within: 5s

# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Links fail in one direction only. A leader that can send but not receive would suppress elections while committing nothing,
# so it must step down (CheckQuorum) and not be re-elected. A leader that can receive but not send is replaced and becomes a
# follower. A follower that reaches all replicas but receives nothing from the leader must not depose it. A follower that
# receives from the leader but cannot reply is useless but harmless. The last two faults last until the end of the run.
name: one-way
description: Links fail in one direction, two of them permanently; a replica that can serve becomes the stable leader.

cluster:
  replicas: 5
  snapshots: {entries: 500, keep-entries: 200}

workload:
  clients: 5
  operations-per-second: 60

duration: 60s

timeline:
  - at: 5s
    for: 12s
    partition: {on: leader, direction: incoming}
  - at: 22s
    for: 12s
    partition: {on: leader, direction: outgoing}
  - at: 38s
    partition: {on: leader, from: one follower, direction: outgoing}
  - at: 38s
    partition: {on: leader, from: one follower, direction: incoming}

expect:
  new-leader-within: 4s
  step-down-within: 4s
  settles-within: 5s
  unavailable-at-most: 6s
  recovery-within: 5s

# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Both other members are replaced while n3 is down, so every member that n3 knows is gone when it restarts.
# The new leader contacts n3, which can learn the address to reply to only from the leader itself.
name: away-while-replaced
description: A member restarts after all the members it knew have been replaced.

cluster:
  replicas: 3
  spares: 2
  snapshots: {entries: 60, keep-entries: 15, chunk: 512B}

workload:
  clients: 5
  operations-per-second: 30

duration: 22s

timeline:
  - at: 2s
    for: 12s
    crash: n3
  - at: 4s
    membership: {replace: {n1: n4}}
  - at: 8s
    membership: {replace: {n2: n5}}

expect:
  membership-within: 5s
  unavailable-at-most: 4s
  recovery-within: 10s

# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The current leader is removed twice under load, shrinking the cluster from five to three. A leader that
# removes itself does not count itself in majorities, and steps down once the change is committed
# (dissertation, 4.2.2). The others time out and elect a new leader. During the second removal the links are
# slow and lossy, so the operator loses responses and retries a change that may already have been made.
name: remove-leader
description: The leader of a five-replica cluster is removed, then its successor; the remaining three keep serving.

cluster:
  replicas: 5

workload:
  clients: 5
  operations-per-second: 30

duration: 20s

timeline:
  - at: 4s
    membership: {remove: leader}
  - at: 9s
    for: 7s
    network: {on: all, latency: 5ms..60ms, loss: 5%, duplicate: 2%}
  - at: 10s
    membership: {remove: leader}

expect:
  membership-within: 10s
  unavailable-at-most: 5s
  recovery-within: 10s

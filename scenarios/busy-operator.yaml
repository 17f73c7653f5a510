# yaml-language-server: $schema=../schema/scenario.schema.json
#
# An operator keeps transferring leadership, updating metadata and making random membership changes, while
# clients read at every replica and the state machines apply slowly. In between, leaders fail with a hundred
# writes in flight, so that logs diverge, and one leader loses power just as it is elected.
name: busy-operator
description: Leadership transfers, random membership changes and write bursts, with slow state machines.

cluster:
  replicas: 3
  spares: 2
  apply-latency: 0ms..5ms
  snapshots: {entries: 100, keep-entries: 20, chunk: 512B}

workload:
  clients: 5
  operations-per-second: 40
  reads-at: each
  # No client is writing when the first leader crashes.
  quiet: {at: 4s, for: 3s}

duration: 44s

timeline:
  - at: 2s
    transfer-leadership: one follower
  - at: 5s
    for: 1s
    crash: leader
  - at: 9s
    membership: {update: all}
  - at: 12s
    for: 3s
    burst: 100
    partition: leader
  - at: 18s
    every: 4s
    times: 3
    membership: {any: 2}
  - at: 30s
    for: 2s
    burst: 100
    pause: leader
  - at: 30s
    for: 1s
    when: leader-elected
    crash: {on: it, power: true}
  - at: 37s
    for: 4s
    partition: {on: one follower, flap: 50ms..500ms}

expect:
  unavailable-at-most: 6s
  recovery-within: 10s

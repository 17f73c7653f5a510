# yaml-language-server: $schema=../schema/scenario.schema.json
#
# With two replicas, every decision needs both. A clock jumps forwards by more than an election timeout, so
# heartbeats look overdue although the leader is healthy. Ten seconds later it jumps back, which delays
# timeouts that were about to expire. The jumps are then repeated in the opposite order, first on the follower
# and then on the leader. A jump may cause an election, but never two leaders in one term or a stale read.
name: clock-skew
description: The clock of one of two replicas jumps 600 ms forwards or backwards, for 10 s at a time.

cluster:
  replicas: 2
  election-timeout: 500ms..1s
  heartbeat: 100ms

workload:
  clients: 5
  operations-per-second: 100

duration: 90s

timeline:
  - at: 10s
    for: 10s
    clock: {on: one follower, offset: 600ms}
  - at: 30s
    for: 10s
    clock: {on: one follower, offset: -600ms}
  - at: 50s
    for: 10s
    clock: {on: leader, offset: 600ms}
  - at: 70s
    for: 10s
    clock: {on: leader, offset: -600ms}

expect:
  # Allows for the minimum election timeout after a jump, plus one or two elections with timeouts of up to 1 s.
  unavailable-at-most: 4s
  recovery-within: 5s

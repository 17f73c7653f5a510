# yaml-language-server: $schema=../schema/scenario.schema.json
#
# With lease reads, a leader serves reads without contacting its followers while a quorum has agreed not to vote for
# another candidate. That period is measured on different clocks, so it relies on a declared drift bound, here 10%.
# For most of the run one clock is slow and another fast, using up the bound. The leader is partitioned, is paused
# for longer than its lease, has its clock jump both ways, and crashes. Every read must still be linearizable.
name: lease-reads
description: Lease reads stay linearizable while clocks drift within the declared 10% bound.

cluster:
  replicas: 3
  election-timeout: 500ms..1s
  heartbeat: 100ms
  clock-drift: 10%

workload:
  clients: 6
  operations-per-second: 80
  keys: 3
  reads: lease
  mix: {read: 6, write: 3, cas: 1}

duration: 90s

timeline:
  - at: 5s
    for: 80s
    clock: {on: n1, rate: 0.95}
  - at: 5s
    for: 80s
    clock: {on: n2, rate: 1.05}
  - at: 10s
    for: 5s
    partition: leader
  - at: 22s
    for: 3s
    pause: leader
  - at: 32s
    for: 5s
    partition: {on: leader, direction: incoming}
  - at: 44s
    for: 8s
    clock: {on: leader, offset: 700ms}
  - at: 58s
    for: 4s
    crash: leader
  - at: 70s
    for: 4s
    partition: leader
  - at: 80s
    for: 2s
    pause: leader

expect:
  unavailable-at-most: 6s
  recovery-within: 5s

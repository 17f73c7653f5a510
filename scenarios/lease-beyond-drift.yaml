# yaml-language-server: $schema=../schema/scenario.schema.json
#
# This shows why the clock drift bound matters. The replicas are configured for at most 10% drift, but the
# leader's clock runs at a fifth of real speed while the leader is partitioned. It considers its lease valid
# for five times as long as the followers withhold their votes. They elect a new leader, which accepts writes,
# while the old leader serves stale reads. The run must detect such a read and name the faulty clock. Even so,
# no acknowledged write is lost, because only reads depend on clocks.
name: lease-beyond-drift
description: A clock far outside the declared drift bound causes a stale lease read, which the lab detects and explains.

cluster:
  replicas: 3
  election-timeout: 500ms..1s
  heartbeat: 100ms
  clock-drift: 10%

workload:
  # Use many slow clients, so that some keep reading from the old leader after others have found the new one.
  clients: 40
  operations-per-second: 60
  keys: 2
  reads: lease
  mix: {read: 3, write: 2}
  timeout: 200ms

duration: 40s

timeline:
  - at: 8s
    for: 5s
    clock: {on: leader, rate: 0.2}
  - at: 8s
    for: 5s
    partition: leader
  - at: 24s
    for: 5s
    clock: {on: leader, rate: 0.2}
  - at: 24s
    for: 5s
    partition: leader

expect:
  stale-read: true
  unavailable-at-most: 2s
  recovery-within: 10s

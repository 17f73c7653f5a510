# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The state machine of a new leader hung. Commands carried the old time meanwhile, and the session clock then jumped ahead, so an
# active session expired. Seed 181685466 has that timing.
name: session-expires-after-a-slow-election
description: An active session survives a new leader that is slow to apply the first entry of its term.
cluster:
  failover: {crashes-reported: 0%}
  replicas: 5
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  sessions:
    max: 3
    timeout: 1s
  snapshots:
    entries: 20
    keep-entries: 5
    chunk: 256B
  limits:
    uncommitted: 1KiB
  options:
    node:
      commandBytesMax: 128
    snapshots:
      bytes: 500
    storage:
      scrubBytesPerSecond: 1024
    client:
      pendingRequestsMax: 2
network:
  loss: 5%
  duplicate: 50%
workload:
  clients: 2
  operations-per-second: 20
  keys: 1
  timeout: 300ms
  sessions: true
  lost-answers: 3%
expect:
  memory-bounded: true
  recovery-within: 30s
duration: 5s
timeline:
  - at: 300ms
    for: 4700ms
    crash: one follower
  - at: 977ms
    for: 1167ms
    partition: leader
  - at: 977ms
    for: 273ms
    crash: leader
  - at: 2291ms
    for: 1340ms
    when: election-begun
    state-machine:
      on: it
      hang: true
  - at: 3467ms
    for: 803ms
    burst: 36
    pause: leader

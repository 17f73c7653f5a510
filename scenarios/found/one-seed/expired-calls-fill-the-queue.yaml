# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# Commands time out while they wait to be forwarded. They once still counted toward the limit on queued bytes.
# Seed 1646610064 has that timing.
name: expired-calls-fill-the-queue
cluster:
  replicas: 3
  spares: 1
  apply-latency: 0ms..4ms
  limits:
    uncommitted: 1KiB
  options:
    node:
      applyStallMs: 400
    raft:
      electionPriority: 0
      snapshotPinnedEntriesMax: 1000
  hooks:
    isolate: true
    refused-timers: 10%
  persistence:
    snapshot-interval: 2KiB
  failover:
    crashes-reported: 100%
    cuts-reported: 100%
  slices:
    steps: 16
network:
  duplicate: 0%
  tcp:
    buffer: 2KiB
    stalled-clients: 1
    keep-alive: 200ms
    handshake-timeout: 500ms
    forgets-idle: 4s
disk:
  latency: 1ms..20ms
workload:
  clients: 2
  operations-per-second: 5
  keys: 1
  writes-at: each
  local-reads: true
  calls:
    per-second: 5
    kinds:
      - visit
      - local-read
      - wait
      - backup
      - step-down
      - transfer
    admin: true
  long-queries: all
  outside: all
expect:
  telemetry: true
  memory-bounded: true
  recovery-within: 34s
  majority-serves-within: 40000ms
  membership-within: 64s
  refusals-have-causes: true
duration: 8s
timeline:
  - at: 765ms
    consistency:
      on: leader
      do: check
  - at: 893ms
    for: 119ms
    crash:
      on: all
      power: true
  - at: 2609ms
    for: 630ms
    every: 1376ms
    times: 3
    burst: 72
    network:
      on: leader
      loss: 12%
      duplicate: 11%
      latency: 1ms..50ms
  - at: 3207ms
    for: 1130ms
    pause: it
    when: log-truncated
  - at: 3207ms
    for: 2000ms
    burst: 10
    partition: leader
  - at: 4052ms
    for: 760ms
    burst: 60
    network:
      on: leader
      bandwidth: 100KiB
    when: configuration-changed
  - at: 4052ms
    membership:
      any: 3
  - at: 6251ms
    consistency:
      on: leader
      do: repair
      from: 2 random
  - at: 6531ms
    partition:
      on: leader
      direction: outgoing
  - at: 6740ms
    disk:
      on: one follower
      fail: sync
  - at: 6745ms
    burst: 10
    drill:
      on: 1 random
      do: recover
      client: fail
  - at: 7608ms
    consistency:
      on: 1 random
      do: check

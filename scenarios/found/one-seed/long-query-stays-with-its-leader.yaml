# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A client lost its link to the leader just after the leader had answered, so its long query rightly stayed there. The lab
# required a follower to serve it. Seed 1378978621 has that timing.
name: long-query-stays-with-its-leader
cluster:
  replicas: 3
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  clock-drift: 20%
  apply-latency: 0ms..4ms
  options:
    node:
      requestTimeoutMs: 20
      sessionWindow: 2
    raft:
      snapshotPinnedEntriesMax: 1000
  hooks:
    first-version: 2
    migration:
      fails: 50%
      takes: 150ms..225ms
      blocks: false
  persistence:
    damaged: 50%
  failover:
    crashes-reported: 100%
    cuts-reported: 60%
network:
  latency: 1ms..20ms
  duplicate: 0%
  tcp:
    buffer: 64KiB
    queue: 8KiB
  regions:
    - - n1
workload:
  clients: 3
  operations-per-second: 20
  keys: 1
  timeout: 300ms
  reads: lease
  reads-at: all
  local-reads: true
  calls:
    per-second: 3
    kinds:
      - pipeline
      - session
      - visit
      - local-read
      - snapshot
      - backup
      - step-down
      - transfer
      - abort-change
      - update
      - probe
      - large
      - misuse
    admin: true
  long-queries: all
  outside: half
  bursts:
    every: 4s
  patient:
    timeout: 42000ms
expect:
  telemetry: true
  recovery-within: 30s
  majority-serves-within: 26000ms
  refusals-have-causes: true
duration: 7s
timeline:
  - at: 600ms
    upgrade:
      on: n1
      do: deploy
      version: 3
  - at: 622ms
    consistency:
      on: leader
      do: check
  - at: 758ms
    consistency:
      on: n2
      do: repair
      from: 2 random
  - at: 906ms
    consistency:
      on: 1 random
      do: check
  - at: 933ms
    for: 5400ms
    partition: leader
  - at: 980ms
    upgrade:
      on: n2
      do: deploy
      version: 3
  - at: 1039ms
    upgrade:
      on: n3
      do: deploy
      version: 3
  - at: 1116ms
    for: 59ms
    crash:
      on: all
      power: true
  - at: 1143ms
    upgrade:
      on: leader
      do: activate
      version: 3
  - at: 1215ms
    upgrade:
      on: leader
      do: activate
      version: 1
  - at: 1229ms
    upgrade:
      on: leader
      do: activate
      version: 3
  - at: 2535ms
    for: 242ms
    clock:
      on: it
      rate: 1.1
    when: storage-opened
  - at: 2535ms
    for: 22ms
    crash:
      on: leader
      power: false
  - at: 2812ms
    for: 962ms
    partition: leader
  - at: 2812ms
    for: 1439ms
    partition: leader
  - at: 3169ms
    transfer-leadership: one follower
    when: storage-opened
  - at: 3882ms
    burst: 10
    drill:
      on: 1 random
      do: restore
  - at: 4061ms
    for: 642ms
    partition: leader
  - at: 4440ms
    partition:
      on: leader
      direction: incoming
  - at: 4767ms
    for: 678ms
    partition: one follower
  - at: 5843ms
    for: 65ms
    crash:
      on: leader
      power: false
  - at: 6310ms
    transfer-leadership: one follower

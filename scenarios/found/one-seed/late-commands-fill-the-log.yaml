# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A surge of calls with short timeouts meets a slow state machine. The leader once kept appending calls that could not
# finish, which doubled the backlog and delayed the recovery.
# Seed 2 has that timing.
name: late-commands-fill-the-log
cluster:
  replicas: 3
  spares: 2
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  clock-drift: 20%
  snapshots:
    entries: 10000
    keep-entries: 5
  limits:
    cache: 0B
    message: 1KiB
    window: 4KiB
    disk-backlog: 5KiB
    apply: 200B
  segment: 1KiB
  apply-latency: 180ms
  options:
    node:
      commandBytesMax: 128
    raft:
      applyEntriesMax: 1
    reconnect:
      toMs: 200
  hooks:
    digest: true
    isolate: true
    refused-timers: 10%
  persistence:
    sync-latency: 10ms..60ms
    lost: 30%
    snapshot-interval: 512B
  failover:
    crashes-reported: 100%
    cuts-reported: 100%
network:
  latency: 5ms..20ms
  duplicate: 0%
disk:
  latency: 1ms..20ms
workload:
  clients: 1
  operations-per-second: 3
  keys: 100
  timeout: 1s
  reads: lease
  local-reads: true
  mix:
    read: 1
    write: 9
  overload:
    at: 2500ms
    for: 2500ms
    operations-per-second: 50
  outside: half
  bursts:
    every: 4s
expect:
  memory-bounded: true
  recovery-within: 30s
  majority-serves-within: 6000ms
  refusals-have-causes: true
duration: 5s
timeline:
  - at: 597ms
    consistency:
      on: leader
      do: check
  - at: 1728ms
    disk:
      on: n2
      rot: indexes
      places: 3
  - at: 1832ms
    for: 62ms
    crash:
      on: all
      power: true
  - at: 1937ms
    consistency:
      on: n3
      do: repair
      from: 2 random

# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A node was closed while a state repair waited for its storage to reopen. The timers of the repair kept the process alive.
# Seed 1392653847 has that timing.
name: close-during-a-state-repair
description: Closing a node ends a state repair that waits for the storage to reopen.
cluster:
  replicas: 5
  snapshots:
    chunk: 32KiB
    entries: 40
    keep-entries: 0
  limits:
    message: 1KiB
    cache: 0B
    window: 4KiB
    disk-backlog: 5KiB
  apply-latency: 0ms..4ms
  sessions:
    result-bytes: 64B
  options:
    raft:
      applyEntriesMax: 3
      catchUpTimeoutMs: 2000
    snapshots:
      bytes: 500
    reconnect:
      fromMs: 1
    node:
      commandBytesMax: 32768
  hooks:
    digest: true
network:
  loss: 3%
  duplicate: 0%
  tcp:
    buffer: 64KiB
    resets: 0.1%
    old-clients: 50%
    keep-alive: 200ms
    handshake-timeout: 1s
    dns-timeout: 1s
    frame: 96KiB
disk:
  latency: 1ms..20ms
workload:
  local-reads: true
  clients: 6
  operations-per-second: 20
  keys: 1
  reads-at: each
  writes-at: each
  calls:
    per-second: 3
    kinds:
      - pipeline
      - wait
      - snapshot
      - step-down
      - transfer
      - update
      - probe
      - large
  outside: all
expect:
  memory-bounded: true
  recovery-within: 30s
duration: 5s
timeline:
  - at: 307ms
    consistency:
      on: 1 random
      do: check
  - at: 403ms
    consistency:
      on: n5
      do: repair
      from: 2 random
  - at: 486ms
    for: 2200ms
    crash:
      on: leader
      moves: true
  - at: 760ms
    for: 2728ms
    partition: leader
  - at: 888ms
    consistency:
      on: 1 random
      do: check
  - at: 1160ms
    for: 1420ms
    when: snapshot-taken
    partition:
      on: it
      direction: incoming
  - at: 1385ms
    for: 1770ms
    when: snapshot-taken
    partition:
      on: it
      direction: incoming
  - at: 1634ms
    for: 87ms
    crash: leader
  - at: 1650ms
    for: 455ms
    close: one follower
  - at: 1713ms
    for: 2260ms
    burst: 77
    when: snapshot-restored
    close: it
  - at: 1882ms
    for: 906ms
    partition: leader
  - at: 1882ms
    for: 2130ms
    network:
      on: leader
      bandwidth: 20KiB
  - at: 2143ms
    for: 1760ms
    partition: ring
  - at: 2318ms
    for: 2440ms
    crash:
      on: leader
      power: true
  - at: 2358ms
    for: 1815ms
    partition: leader
  - at: 4964ms
    for: 36ms
    crash: one follower

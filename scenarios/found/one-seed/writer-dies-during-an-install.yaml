# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# An SQL writer is killed while it installs a snapshot. In the simulator, its connection once kept the staged database locked.
# Seed 1035844613 has that timing.
name: writer-dies-during-an-install
cluster:
  replicas: 3
  spares: 2
  snapshots:
    entries: 200
    keep-entries: 10
  slices:
    steps: 50
network:
  latency: 1ms..100ms
  regions:
    - - n1
workload:
  clients: 2
  operations-per-second: 5
  reads-at: each
  keys: 1
  lost-answers: 1%
  service:
    checkpoint: 256KiB
    alone: true
    jobs: false
    clients: 1
    clients-on: n5
    probes: true
    load:
      writes-per-second: 4
      cost: 60ms
      timeout: 3s
expect:
  recovery-within: 30s
duration: 8s
timeline:
  - at: 577ms
    deploy:
      on: all
      migrations:
        - 7
  - at: 851ms
    membership:
      add: n4
  - at: 1328ms
    for: 1131ms
    network:
      on: n3
      loss: 20%
      duplicate: 30%
  - at: 1528ms
    for: 1000ms
    surge:
      on: all
      times: 8
  - at: 2581ms
    for: 540ms
    network:
      on: n3
      loss: 20%
      duplicate: 30%
  - at: 2851ms
    membership:
      remove: n3
  - at: 3121ms
    disk:
      on: n3
      fail: write
  - at: 4112ms
    deploy:
      on:
        - n2
        - n3
      migrations:
        - 7
        - 6
      lose-database: true
  - at: 4201ms
    for: 2076ms
    suspend: n2
  - at: 4749ms
    restore:
      on: all
      source: survivor
      faults: true
  - at: 5657ms
    restore:
      on: n1
      source: backup
      faults: true
  - at: 6658ms
    writer:
      on: n1
      do: fail-trial
  - at: 6821ms
    writer:
      on: all
      do: kill
  - at: 7709ms
    for: 28ms
    network:
      on: n3
      latency: 0ms..300ms

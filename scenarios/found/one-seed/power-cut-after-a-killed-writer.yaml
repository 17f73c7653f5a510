# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The power fails just after the SQL writers were killed. The lab once kept the index of the WAL, and reported a damaged database.
# Seed 25 has that timing with the driver @photostructure/sqlite.
name: power-cut-after-a-killed-writer
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  snapshots:
    entries: 20
    keep-entries: 0
  sessions:
    max: 16
  segment: 4KiB
  scrub: 2s
workload:
  clients: 2
  operations-per-second: 5
  reads-at: each
  keys: 1
  lost-answers: 1%
  service:
    checkpoint: 4MiB
    alone: true
    jobs: false
expect:
  recovery-within: 30s
  refusals-have-causes: true
duration: 8s
timeline:
  - at: 284ms
    deploy:
      on: all
      migrations:
        - 7
  - at: 1343ms
    for: 511ms
    clock:
      on: n1
      offset: +5s
  - at: 1906ms
    for: 331ms
    clock:
      on: n1
      offset: -1s
  - at: 2071ms
    deploy:
      on: all
      migrations:
        - 7
        - 1
      doubtful: undo
  - at: 3004ms
    writer:
      on: all
      do: fail-trial
  - at: 3659ms
    restore:
      on: n2
      source: backup
      faults: true
  - at: 3735ms
    for: 172ms
    disk:
      on: leader of sql
      latency: 10ms..50ms
  - at: 4637ms
    writer:
      on: all
      do: kill
  - at: 4638ms
    for: 5ms
    crash:
      on: all
      power: true
  - at: 4858ms
    deploy:
      on: n1
      migrations: []
      renamed: true
      doubtful: undo
      lose-database: true
  - at: 5497ms
    for: 802ms
    wipe: n3
  - at: 6171ms
    writer:
      on: n1
      do: fail-trial
  - at: 6821ms
    restore:
      on: all
      source: memory

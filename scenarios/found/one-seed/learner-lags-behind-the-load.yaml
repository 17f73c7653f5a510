# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The replacement of a wiped member got tiny messages from a slow disk, and never caught up with the clients. The lab took the
# activation that waited for it for a failure of the library. Seed 778833965 has that timing.
name: learner-lags-behind-the-load
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  snapshots:
    entries: 31
    keep-entries: 0
    chunk: 256B
  limits:
    cache: 0B
    message: 1KiB
    window: 4KiB
    disk-backlog: 5KiB
  hooks:
    digest: true
    migration:
      fails: 0%
      takes: 20ms..30ms
      blocks: true
  sizes: small
  slices:
    steps: 1
network:
  latency: 5ms..20ms
disk:
  latency: 1ms..20ms
workload:
  clients: 5
  operations-per-second: 10
  keys: 1
  timeout: 1s
  reads-at: each
  writes-at: each
  sessions: true
  lost-answers: 7%
  definition:
    keys-last: 2s
    tree-entries: 4
    replicate: changeover
    watches: true
  bursts:
    every: 2s
expect:
  memory-bounded: true
  recovery-within: 30s
  refusals-have-causes: true
duration: 4s
timeline:
  - at: 836ms
    for: 2210ms
    partition: leader
  - at: 836ms
    for: 204ms
    partition:
      on: leader
      direction: incoming
  - at: 1056ms
    for: 2467ms
    partition: leader
  - at: 1056ms
    for: 369ms
    crash:
      on: leader
      power: true
  - at: 1378ms
    upgrade:
      on: n1
      do: deploy
      version: 3
  - at: 1736ms
    upgrade:
      on: n2
      do: deploy
      version: 3
  - at: 2412ms
    upgrade:
      on: n3
      do: deploy
      version: 3
  - at: 2497ms
    for: 483ms
    wipe:
      on: one follower
      joins: true
  - at: 2557ms
    upgrade:
      on: leader
      do: activate
      version: 3
  - at: 2815ms
    for: 219ms
    partition: bridge
  - at: 3012ms
    for: 988ms
    partition:
      on: one follower
      direction: incoming
  - at: 3263ms
    for: 737ms
    partition: leader
  - at: 3263ms
    for: 737ms
    partition:
      on: leader
      direction: incoming
  - at: 3334ms
    for: 471ms
    partition: minority
  - at: 3347ms
    upgrade:
      on: leader
      do: activate
      version: 2
  - at: 3414ms
    upgrade:
      on: 1 random
      do: activate
      version: 2
  - at: 3548ms
    for: 363ms
    partition: bridge

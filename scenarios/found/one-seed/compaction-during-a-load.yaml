# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The leader compacted its log up to the first entry that it was loading for a member being removed. It then built an AppendEntries
# without the term of the preceding entry, and stopped. Seed 1696134726 has that timing. Some other seeds are inconclusive.
name: compaction-during-a-load
description: A leader keeps running when it compacts the entries that it is loading for a follower.
cluster:
  replicas: 2
  spares: 1
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  snapshots:
    entries: 9
    keep-entries: 5
  limits:
    cache: 0B
    message: 1KiB
    window: 4KiB
    disk-backlog: 5KiB
network:
  latency: 5ms..20ms
  loss: 5%
  duplicate: 50%
workload:
  clients: 4
  operations-per-second: 20
  keys: 5
  timeout: 300ms
  sessions: true
  lost-answers: 6%
expect:
  recovery-within: 30s
  membership-within: 60s
duration: 7s
timeline:
  - at: 223ms
    membership:
      any: 2
  - at: 300ms
    for: 6700ms
    partition:
      on: leader
      flap: 100ms..900ms
  - at: 1473ms
    for: 3555ms
    when: configuration-changed
    partition: one follower
  - at: 1988ms
    for: 639ms
    partition:
      on: leader
      flap: 100ms..900ms
  - at: 2114ms
    for: 633ms
    every: 1132ms
    times: 3
    partition:
      on: leader
      flap: 100ms..900ms
  - at: 2415ms
    for: 282ms
    crash: leader
  - at: 2663ms
    every: 545ms
    times: 2
    burst: 34
    membership:
      any: 4
  - at: 2800ms
    for: 537ms
    when: election-begun
    crash:
      on: it
      power: true
  - at: 3238ms
    burst: 57
    membership:
      any: 2
  - at: 3488ms
    for: 483ms
    every: 830ms
    times: 2
    crash:
      on: all
      power: true
  - at: 3531ms
    for: 747ms
    partition:
      on: one follower
      flap: 100ms..900ms
  - at: 6219ms
    for: 720ms
    crash:
      on: minority
      power: true
  - at: 6586ms
    for: 219ms
    partition: one follower

# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A member with priority 0 is reopening when the leader chooses it. It once took that for an operator's choice, and kept leading,
# because the old leader reopened too before it could repeat its announcement. Seed 36 has that timing.
name: heir-misses-its-announcement
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  clock-drift: 20%
  snapshots:
    entries: 46
    keep-entries: 5
  hooks:
    isolate: true
  members:
    - priority: 0
    - priority: 100
    - priority: 0
network:
  duplicate: 50%
  tcp:
    buffer: 2KiB
    stalled-clients: 1
    keep-alive: 500ms
    handshake-timeout: 1s
    forgets-idle: 4s
workload:
  local-reads: true
  clients: 1
  operations-per-second: 3
  keys: 100
  timeout: 1s
  reads: lease
  reads-at: all
  mix:
    read: 1
    write: 9
  overload:
    at: 1500ms
    for: 2500ms
    operations-per-second: 50
  outside: half
  bursts:
    every: 4s
expect:
  recovery-within: 34s
  majority-serves-within: 26000ms
  refusals-have-causes: true
duration: 4s
timeline:
  - at: 567ms
    for: 459ms
    crash: leader
  - at: 749ms
    consistency:
      on: n2
      do: misapply
  - at: 783ms
    consistency:
      on: n1
      do: repair
      from: n2
  - at: 939ms
    state-machine:
      on: one follower
      throw: 1
  - at: 1500ms
    state-machine:
      on: one follower
      latency: 150ms

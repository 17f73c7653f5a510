# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The leader's links are saturated. Each time it lost its quorum, it once campaigned before the others, and won again.
# Seed 335 has that timing.
name: deposed-leader-wins-again
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  spares: 3
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  clock-drift: 20%
  snapshots:
    entries: 25
    keep-entries: 5
  backend: level
  limits:
    window-messages: 1
    uncommitted: 256B
  scrub: 2s
  options:
    node:
      commandBytesMax: 128
      storageStallMs: 400
      applyStallMs: 150
    raft:
      electionPriority: 100
    snapshots:
      bytes: 500
    client:
      pendingRequestsMax: 1
    reconnect:
      toMs: 200
network:
  latency: 1ms..20ms
  loss: 3%
  duplicate: 5%
  tcp:
    buffer: 2KiB
    resets: 0.5%
    keep-alive: 200ms
    reconnect: 10ms..200ms
  regions:
    - - n2
workload:
  clients: 1
  operations-per-second: 10
  keys: 1
  timeout: 300ms
  reads: lease
  reads-at: all
expect:
  memory-bounded: true
  recovery-within: 30s
  membership-within: 60s
  refusals-have-causes: true
duration: 4s
timeline:
  - at: 600ms
    for: 3400ms
    network:
      on: leader
      bandwidth: 5KiB
  - at: 3365ms
    membership:
      any: 3

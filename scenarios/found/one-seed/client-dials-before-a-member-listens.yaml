# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A client dials a member just before that begins to listen. In the simulator, no partition once applied to such a connection.
# Seed 5 has that timing.
name: client-dials-before-a-member-listens
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  spares: 2
  snapshots:
    entries: 20
    keep-entries: 0
  sessions:
    max: 12
network:
  latency: 1ms..100ms
  regions:
    - - n2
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
    clients: 2
    clients-on: n5
    probes: true
expect:
  recovery-within: 30s
duration: 12s
timeline:
  - at: 500ms
    for: 11000ms
    partition: n5

# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A group returns to a host whose shared log has bit rot. The lab once forgot that rot when the group left.
# Seed 1946419398 has that timing.
name: moved-group-meets-old-rot
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  spares: 1
  groups: 3
  snapshots:
    entries: 12
    keep-entries: 3
network:
  latency: 1ms..1ms
  regions:
    - - n2
disk:
  latency: 0ms..1ms
workload:
  clients: 2
  operations-per-second: 4
  keys: 1
  outside: half
  placement:
    zones: 2
expect:
  recovery-within: 30s
  refusals-have-causes: true
duration: 8s
timeline:
  - at: 1118ms
    for: 15ms
    network:
      on: n1
      latency: 0ms..20ms
  - at: 1134ms
    for: 507ms
    partition: n1
  - at: 1252ms
    for: 380ms
    partition: n2
  - at: 1633ms
    for: 2393ms
    pause: n3
  - at: 4027ms
    for: 223ms
    network:
      on: n4
      latency: 0ms..300ms
  - at: 4354ms
    for: 2111ms
    network:
      on:
        - n1
        - n2
        - n3
        - n4
      latency: 0ms..300ms
  - at: 4587ms
    for: 1103ms
    network:
      on: n1
      latency: 0ms..20ms
  - at: 5691ms
    for: 45ms
    crash:
      on: n1
      power: false
  - at: 5816ms
    for: 23ms
    network:
      on: n1
      latency: 0ms..20ms
  - at: 5840ms
    for: 1165ms
    network:
      on: n1
      latency: 0ms..20ms
  - at: 5871ms
    disk:
      on: n1
      rot: blocks
      places: 1
  - at: 5964ms
    for: 1ms
    crash:
      on: n1
      power: false
  - at: 6466ms
    for: 243ms
    pause: n4
  - at: 7006ms
    for: 511ms
    crash:
      on: n1
      power: false

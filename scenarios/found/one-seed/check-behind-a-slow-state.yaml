# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The clients keep a slow state machine busy. The lab once gave its last consistency check too little time.
# Seed 1 has that timing.
name: check-behind-a-slow-state
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  apply-latency: 400ms
  hooks:
    digest: true
workload:
  clients: 4
  operations-per-second: 10
  timeout: 5s
  mix:
    read: 1
    write: 9
expect:
  recovery-within: 30s
duration: 5s
timeline:
  - at: 597ms
    consistency:
      on: leader
      do: check

# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# A client opened its session with its default timeout, which is shorter than a round trip here. Its proposals therefore failed
# although their own timeout was long enough.
name: session-needs-a-longer-timeout
description: A proposal with a long timeout succeeds although the client's default timeout is shorter than a round trip.
cluster:
  failover: {crashes-reported: 0%}
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  options: {client: {requestTimeoutMs: 20}}
network: {latency: 15ms..20ms}
workload: {clients: 1, operations-per-second: 10, timeout: 1s, outside: all}
duration: 2s
timeline:
  - {at: 1s, drill: {on: leader, do: restore, client: follow}}
expect: {recovery-within: 5s}

# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# A client that knew only addresses opened a second connection to learn a replica's id. The replica had no free slot for it, so the
# client was never served.
name: plain-address-needs-a-slot
description: A client that knows only addresses is served although the replicas accept no further connection.
cluster: {election-timeout: 150ms..300ms, heartbeat: 30ms, groups: 3, failover: {crashes-reported: 0%}}
network:
  tcp: {client-connections: 4}
workload: {clients: 4, operations-per-second: 10, timeout: 1s, outside: all}
duration: 2s
timeline:
  - {at: 1ms, for: 500ms, group: {name: g3, do: recreate}}
expect: {recovery-within: 10s}

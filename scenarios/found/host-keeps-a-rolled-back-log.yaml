# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# A host on a rolled-back volume quarantines its logs. The checker hosts-at-rest took their snapshots for leftovers.
name: host-keeps-a-rolled-back-log
cluster:
  failover: {crashes-reported: 0%}
  groups: 2
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  snapshots: {entries: 7, keep-entries: 0}
workload: {clients: 2, operations-per-second: 20}
duration: 7s
timeline:
  - {at: 2s, for: 3s, old-volume: {on: n2}}
  - {at: 2500ms, for: 200ms, crash: n2}
  - {at: 3500ms, for: 200ms, crash: n2}

# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# This is `received-snapshot-goes-missing` with a service, whose failures the lab judges separately. It accepted a rollback only
# if the scenario had restored an old disk.
name: received-snapshot-of-a-service-goes-missing
description: A member of a service that loses an acknowledged snapshot without a trace rejoins as a new server.
cluster:
  replicas: 3
  snapshots: {entries: 30, keep-entries: 0}
  failover: {crashes-reported: 0%}
disk:
  latency: 5ms..20ms
workload:
  clients: 4
  operations-per-second: 40
  service: {alone: true, sql: false}
expect:
  recovery-within: 30s
duration: 6s
timeline:
  - at: 100ms
    for: 3500ms
    partition: n3
  - at: 3500ms
    when: snapshot-received
    for: 1s
    disk: {on: it, full: 0B}
  - at: 4200ms
    disk: {on: n3, rot: snapshots, places: missing-file}

# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# A replica that had voted, but had not received an entry yet, lost both copies of its hard state. Its storage opened because no log
# was known to be affected, and then refused to open the log. The replica never quarantined its data, and could not start.
name: lost-vote-without-a-log
description: A replica without entries that loses its term and vote rejoins as a new server.

cluster: {replicas: 3, failover: {crashes-reported: 0%}}
network: {latency: 30ms..40ms}
duration: 3s
timeline:
  - {at: 0ms, for: 2s, partition: n2}
  - {at: 1s, disk: {on: n2, rot: hard-state, places: all}}
  - {at: 1200ms, for: 100ms, crash: n2}

# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# A follower whose storage failed forgot its leader without a `leader-changed` event, so a program that followed the
# events still saw the old leader while `status().leader` was null. The checker `reports-agree` found this.
name: lost-leader-event
description: A follower's storage fails and is reopened.

duration: 1s
cluster: {election-timeout: 150ms..300ms, heartbeat: 30ms, failover: {crashes-reported: 0%}}
workload: {clients: 1, keys: 1, operations-per-second: 20}
timeline:
  - {at: 100ms, disk: {on: one follower, fail: sync, times: 1}}

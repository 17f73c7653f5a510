# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A node was closed while a state repair waited for its storage to reopen. The timers of the repair kept the process alive.
# The slow disk makes that wait long. Seed 1 has that timing.
name: close-during-a-state-repair
description: A node that is closed in the middle of a state repair lets its process exit.
cluster: {election-timeout: 150ms..300ms, heartbeat: 30ms, hooks: {}, failover: {crashes-reported: 0%}}
workload: {clients: 1, operations-per-second: 5}
duration: 3s
timeline:
  - {at: 400ms, for: 1700ms, disk: {on: n2, latency: 20ms}}
  - {at: 500ms, consistency: {on: n2, do: repair, from: n1}}
  - {at: 2100ms, for: 300ms, close: n2}

# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# A hosted group is closed and opened again while its state machine hangs. The closed node's `apply` call then ends together with the
# new node's. The lab attributed both to the new node, and falsely reported an entry that was applied out of order.
name: apply-outlasts-its-node
description: An apply call of a closed node ends after its group has been opened again.

cluster: {replicas: 3, groups: 3, election-timeout: 150ms..300ms, heartbeat: 30ms, failover: {crashes-reported: 0%}}
workload: {clients: 1, operations-per-second: 10}
duration: 4s
timeline:
  - {at: 500ms, for: 3s, state-machine: {on: n2, hang: true}}
  - {at: 1s, for: 500ms, group: {name: g3, do: close, on: n2}}

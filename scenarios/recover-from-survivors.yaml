# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The leader is cut off with writes that it cannot commit. Two random directories are copied meanwhile, and after the run the
# cluster is replaced with one that is recovered from them. A power loss interrupts the first attempt.
name: recover-from-survivors
description: Two of five directories are copied while their logs diverge, and a new cluster is recovered from them.

cluster: {replicas: 5, election-timeout: 150ms..300ms, heartbeat: 30ms, snapshots: {entries: 20}}
workload: {clients: 3, operations-per-second: 20, sessions: true}
expect: {unavailable-at-most: 4s}
duration: 3s
timeline:
  - {at: 1s, for: 1500ms, burst: 10, partition: leader}
  - {at: 2s, drill: {on: 2 random, do: recover, interrupted: true, client: fail}}

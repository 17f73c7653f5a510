# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The leader's process is killed three times. The TCP transport of each follower sees the connections close and a
# redial fail, so the followers elect a successor without waiting for an election timeout (500 ms or more).
name: fast-failover
description: The leader's process is killed; over TCP, the others elect a new leader within 150 ms.
network:
  tcp: {}
workload: {clients: 2, operations-per-second: 30, outside: half}
duration: 8s
timeline:
  - {at: 1s, for: 500ms, crash: leader}
  - {at: 3500ms, for: 500ms, crash: leader}
  - {at: 6s, for: 500ms, crash: leader}
expect:
  new-leader-within: 150ms
  unavailable-at-most: 300ms

# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# n1 returned from an old volume. n2 had restarted, and forgotten n1's later boots, so it accepted n1 as a member. n3 remembered them, and
# dropped n1's votes. When n2 went down, the two connected members elected no leader.
name: one-follower-knows-the-rollback
description: A rollback that only a follower can recognize is repaired before the next failure.

cluster: {replicas: 3, election-timeout: 150ms..300ms, heartbeat: 30ms, failover: {crashes-reported: 0%}}
workload: {clients: 1, operations-per-second: 5, timeout: 300ms}
duration: 12s
timeline:
  - {at: 1s, for: 3s, old-volume: {on: n1}}
  - {at: 1500ms, for: 1ms, crash: n1}
  - {at: 2s, for: 1ms, crash: n1}
  - {at: 3990ms, for: 50ms, crash: n2}
  - {at: 8s, for: 4s, crash: n2}

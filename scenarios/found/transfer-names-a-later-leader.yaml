# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# A leader is suspended while it transfers leadership, and its successor hands over again. When it resumes, it learns of both
# leaders in one turn. transferLeadership() used to resolve with the second one instead of the one that was asked for.
name: transfer-names-a-later-leader
description: A leadership transfer resolves with its target, even if another leader has followed.

cluster: {replicas: 5, failover: {crashes-reported: 0%}}
network: {latency: 5ms, tcp: {}}
workload:
  clients: 1
  operations-per-second: 5
  calls: {per-second: 20, kinds: [transfer]}

duration: 6s

timeline:
  - {at: 0s, when: election-begun, for: 1500ms, suspend: leader}
  - {at: 1s, transfer-leadership: one follower}

# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A client lost its link to the leader just after the leader had answered, so its long query rightly stayed there. The lab
# required a follower to serve it. With this latency, the leader's first answer arrives just before the lab cuts the link.
# Seed 3 makes that check.
name: long-query-stays-with-its-leader
cluster:
  replicas: 3
network:
  latency: 18ms..25ms
workload:
  clients: 1
  operations-per-second: 2
  keys: 1
  calls: {per-second: 1, kinds: [probe]}
  long-queries: all
  outside: half
expect:
  recovery-within: 30s
duration: 1s

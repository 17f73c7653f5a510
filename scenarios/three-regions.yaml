# yaml-language-server: $schema=../schema/scenario.schema.json
#
# n1 is alone in one region, n2 and n4 share a second, and n3 and n5 a third. The region of the first leader is cut
# off, and the other two, which are the farthest apart, must elect a leader and serve. With `--set cluster.replicas=3`,
# each region has one replica.
name: three-regions
description: Five replicas in three regions lose the leader's region; the other two go on serving.

cluster:
  replicas: 5

network:
  latency: 1ms
  links:
    - {on: n1, from: [n2, n4], latency: 33ms..37ms}
    - {on: n1, from: [n3, n5], latency: 43ms..47ms}
    - {on: [n2, n4], from: [n3, n5], latency: 73ms..77ms}

workload:
  clients: 5
  operations-per-second: 10
  outside: all

duration: 15s

timeline:
  - {at: 2s, for: 11s, partition: n1}

expect:
  unavailable-at-most: 10s

# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The replicas run the production TCP transport, and half of the clients its production dial, over byte streams
# that are split, joined, stalled and reset. One more client hangs without reading its answers. At the end, the
# replicas must have disconnected that client, and no client slot or extra connection may be left.
name: tcp-streams
description: The TCP transport carries a cluster and its clients through resets, a partition, a pause and a power loss, and frees every connection.
network:
  loss: 1%
  tcp: {buffer: 4KiB, resets: 0.2%, stalled-clients: 1}
workload: {clients: 4, operations-per-second: 30, outside: half}
duration: 12s
timeline:
  - {at: 1s, for: 2s, partition: leader}
  - {at: 5s, for: 1s, pause: leader}
  - {at: 8s, for: 1s, crash: {on: leader, power: true}}
expect:
  recovery-within: 15s
  unavailable-at-most: 10s

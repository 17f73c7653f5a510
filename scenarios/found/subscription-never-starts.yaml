# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# A subscription on a member starts with a linearizable read, which is repeated when it times out. Every attempt
# had the node's `requestTimeoutMs`, so the subscription never started if that was shorter than one read.
name: subscription-never-starts
description: A watch inside a member starts although a read takes longer than the node's default timeout.

cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  options: {node: {requestTimeoutMs: 20}}

network: {latency: 15ms..20ms}

workload:
  clients: 1
  operations-per-second: 5
  coordination: {clients: 0, members: 3}

duration: 2s

timeline: []

# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The bootstrap node loses the only copy of the first entry, and the others abandon its cluster. One of its heartbeats then arrives
# late. The empty receiver once took that for an existing cluster, and blocked the next bootstrap
# (docs/internals/identity.md). Seed 2 has that timing. Its run ends as undecided when the second cluster is created, because the
# checkers follow only one. With some other seeds the first entry itself arrives late, and a restart does not unblock the bootstrap.
name: late-heartbeat-blocks-bootstrap
description: A cluster that lost its first entry is bootstrapped again, although a message of the lost server arrives late.
cluster: {replicas: 3, election-timeout: 150ms..300ms, heartbeat: 30ms, failover: {crashes-reported: 0%}}
network: {latency: 20ms..30ms}
workload: {clients: 1, operations-per-second: 5, keys: 1, timeout: 300ms}
expect: {recovery-within: 15s}
duration: 2s
timeline:
  - {at: 0ms, for: 200ms, network: {on: n1, latency: 300ms..1500ms}}
  - {at: 150ms, for: 50ms, wipe: {on: n1, joins: true}}

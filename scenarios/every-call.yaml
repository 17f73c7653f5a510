# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Callers use the whole public API, with small limits, while the leader crashes and the membership changes. They pipeline requests,
# abort them, and pause until their sessions expire. The state machine awaits in the middle of every command.
name: every-call
description: Every public call ends with a true outcome, and changes only what it was asked to change.

cluster:
  spares: 1
  apply-latency: 0ms..2ms
  snapshots: {entries: 20, keep-entries: 5}
  sessions: {timeout: 1s}
  options:
    node: {sessionWindow: 2, commandBytesMax: 128}

workload:
  clients: 2
  operations-per-second: 10
  outside: half
  calls: {per-second: 10}

duration: 10s

timeline:
  - {at: 2s, for: 1s, crash: leader}
  - {at: 5s, membership: {add: n4}}
  - {at: 7s, for: 1s, partition: one follower}

expect:
  unavailable-at-most: 6s

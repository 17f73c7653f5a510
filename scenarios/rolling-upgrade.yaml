# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Each replica is closed and restarted in turn, in two rounds. On real processes, `--replica` restarts it with
# a different release, so the first round is an upgrade and the second is a rollback.
name: rolling-upgrade
description: Every replica is closed and restarted twice, one at a time, as in an upgrade and a rollback.

cluster:
  replicas: 3
  snapshots: {entries: 200, keep-entries: 20}

workload:
  clients: 5
  operations-per-second: 50
  sessions: true

duration: 38s

timeline:
  - {at: 3s, for: 500ms, close: n1}
  - {at: 8s, for: 500ms, close: n2}
  - {at: 13s, for: 500ms, close: n3}
  - {at: 20s, for: 500ms, close: n1}
  - {at: 25s, for: 500ms, close: n2}
  - {at: 30s, for: 500ms, close: n3}

expect:
  unavailable-at-most: 3s
  recovery-within: 10s

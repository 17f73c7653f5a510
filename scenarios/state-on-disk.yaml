# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The key-value store keeps its state in a Level database. Power cuts destroy its unsynced commits, and some restarts
# find it deleted or damaged. A wiped replica keeps its old database, and so does the cluster that is restored from a
# backup at the end. No command may be applied twice or skipped, and retries must get their first result.
name: state-on-disk
description: Replicas keep their state in Level databases, through power cuts, damage, a wipe and a restore.

cluster:
  replicas: 3
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  snapshots: {entries: 25, keep-entries: 0}
  persistence: {lost: 10%, damaged: 20%, survives-wipe: 100%}

workload:
  clients: 4
  operations-per-second: 30
  timeout: 500ms
  sessions: true
  lost-answers: 10%

duration: 8s

timeline:
  - at: 1s
    for: 200ms
    every: 1s
    times: 4
    crash: {on: all, power: true}
  - at: 2700ms
    drill: {on: leader, do: restore}
  - at: 5s
    state-machine: {on: one follower, throw: 1}
  - at: 7s
    for: 300ms
    wipe: one follower

expect:
  recovery-within: 10s
  unavailable-at-most: 3s

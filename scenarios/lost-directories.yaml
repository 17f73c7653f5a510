# yaml-language-server: $schema=../schema/scenario.schema.json
#
# All members restart without their Raft directories, as if the volumes had not been mounted, so their databases are the
# only copies. They must neither delete them nor bootstrap a new cluster, even after a power cut, and must continue once
# the directories are back. Later one follower loses its directory, and the others readmit it.
name: lost-directories
description: Members start with their databases but without their Raft directories, and keep the only copy of the data.

cluster:
  replicas: 3
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  snapshots: {entries: 25, keep-entries: 0}
  persistence: {damaged: 20%}

workload:
  clients: 3
  operations-per-second: 20
  timeout: 500ms

duration: 8s

timeline:
  - at: 1500ms
    for: 3s
    unmount: all
  - at: 3s
    for: 100ms
    crash: {on: all, power: true}
  - at: 6s
    for: 1500ms
    unmount: one follower

expect:
  recovery-within: 10s
  unavailable-at-most: 6s

# yaml-language-server: $schema=../schema/scenario.schema.json
#
# A follower's disk is wiped and its process restarts with the same flags. It has lost its votes and
# acknowledged entries, so it is a new server with a known id: its vote does not count, and it must not
# bootstrap a second cluster. Once the old incarnation has been unreachable for an election timeout, the
# leader adds the new one as a learner and swaps the two by joint consensus. No operator action is needed.
name: wiped-follower
description: A follower loses its disk and rejoins automatically as a new server.

cluster:
  replicas: 3
  snapshots: {entries: 60, keep-entries: 15, chunk: 512B}

workload:
  clients: 5
  operations-per-second: 40

duration: 20s

timeline:
  - at: 4s
    for: 1s
    wipe: one follower
  # The replica restarts within an election timeout, so its old incarnation may still look alive and it must ask to join again.
  - at: 12s
    for: 100ms
    wipe: one follower

expect:
  log-at-most: 150
  unavailable-at-most: 4s
  recovery-within: 10s

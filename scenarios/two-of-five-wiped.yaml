# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Two of five replicas are wiped in quick succession. Membership changes run one at a time, so the second must
# wait until the first has rejoined. The three intact replicas are a majority, so no data is lost and no
# operator is needed. Later the leader and a follower are wiped at the same moment.
name: two-of-five-wiped
description: Two of five replicas lose their disks in quick succession, and both rejoin automatically.

cluster:
  replicas: 5
  snapshots: {entries: 60, keep-entries: 15, chunk: 512B}

workload:
  clients: 5
  operations-per-second: 25

duration: 22s

timeline:
  - at: 3s
    for: 500ms
    wipe: n2
  - at: 4s
    for: 500ms
    wipe: n4
  - at: 12s
    for: 1s
    wipe: leader
  - at: 12s
    for: 2s
    wipe: one follower

expect:
  log-at-most: 150
  unavailable-at-most: 5s
  recovery-within: 10s

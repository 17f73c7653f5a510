# yaml-language-server: $schema=../schema/scenario.schema.json
#
# One replica bootstraps a cluster alone, and two others join. Its disk is then wiped and it restarts with its
# original options, which list no other member and so call for a new cluster. It must discover that an
# existing cluster lists it, and rejoin that one. This happens twice, the second time after a partition.
name: wiped-founder
description: The only bootstrap node loses its disk after others have joined, and does not bootstrap a second cluster.

cluster:
  replicas: 1
  spares: 2
  snapshots: {entries: 60, keep-entries: 15, chunk: 512B}

workload:
  clients: 5
  operations-per-second: 30

duration: 24s

timeline:
  - at: 2s
    membership: {add: [n2, n3]}
  - at: 6s
    for: 300ms
    wipe: n1
  - at: 14s
    for: 2s
    partition: n1
  - at: 18s
    for: 300ms
    wipe: n1

expect:
  membership-within: 5s
  unavailable-at-most: 4s
  recovery-within: 10s

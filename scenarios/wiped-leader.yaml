# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The leader's disk is wiped, so it loses the entries that only it held and any record of having led. The other two
# elect a new leader, which readmits it. Later the first replica in the bootstrap list is wiped. That replica would
# bootstrap a cluster if all members were empty, but it checks with all of them first and finds the existing cluster.
name: wiped-leader
description: The leader loses its disk, and the new leader readmits it.

cluster:
  replicas: 3
  snapshots: {entries: 60, keep-entries: 15, chunk: 512B}

workload:
  clients: 5
  operations-per-second: 40

duration: 20s

timeline:
  - at: 4s
    for: 500ms
    wipe: leader
  - at: 12s
    for: 500ms
    wipe: n1

expect:
  unavailable-at-most: 4s
  recovery-within: 10s

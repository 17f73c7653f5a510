# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Three processes each host three groups. The first runs undisturbed, while replicas of the others are closed, cannot read their
# snapshots, and are removed. The third group is then removed from all hosts and created again, with a power loss during the
# removal. Clients leave their sessions open at the end, and every group must become quiescent all the same.
name: groups-come-and-go
description: Groups are closed, removed and recreated, without disturbing the other groups of their hosts.

cluster:
  groups: 3
  snapshots: {entries: 10, keep-entries: 5}
  sessions: {timeout: 20s}

workload:
  clients: 2
  operations-per-second: 10
  sessions: true

duration: 16s

timeline:
  - at: 2s
    for: 3s
    group: {name: g2, do: close, on: n2}
  - at: 3s
    for: 3s
    group: {name: g3, do: fail-snapshots, on: n1}
  - at: 7s
    for: 1s
    group: {name: g3, do: remove, on: n3}
  - at: 11s
    for: 1s
    group: {name: g3, do: recreate}
  - at: 11010ms
    for: 500ms
    crash: {on: n1, power: true}

expect:
  unavailable-at-most: 4s

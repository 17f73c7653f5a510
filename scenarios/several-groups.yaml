# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Three processes each host a replica of four groups, which share one storage and one endpoint. Two groups are busy; the others
# get a request every few seconds and quiesce in between. A fault on one process hits the leader of one group and followers of
# others. Processes are killed, partitioned (fully, or inbound only), paused and closed, and all lose power at once. Quiescent
# groups must notice the loss of their leader or their majority, and a restarted process must rejoin groups that are quiescent.
name: several-groups
description: Processes that host four groups each are killed and partitioned; both busy and quiescent groups recover.

cluster:
  replicas: 3
  groups: 4
  segment: 64KiB
  snapshots: {entries: 100, keep-entries: 20}

network: {latency: 1ms..10ms, loss: 1%, duplicate: 1%}

workload:
  clients: 4
  operations-per-second: 20

duration: 26s

timeline:
  - at: 2s
    for: 1s
    crash: n1
  - at: 5s
    for: 3s
    partition: n2
  - at: 9s
    for: 2s
    partition: {on: leader, direction: incoming}
  - at: 12s
    for: 2s
    pause: n3
  - at: 15s
    for: 1s
    close: leader
  - at: 18s
    for: 2s
    crash: majority
  - at: 22s
    for: 500ms
    every: 2s
    times: 2
    crash: {on: all, power: true}

expect:
  new-leader-within: 4s
  unavailable-at-most: 10s
  recovery-within: 10s

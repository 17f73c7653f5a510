# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Every machine is replaced under load: n1 by n4, then n2 by n5, then n3 by n6. Each new replica catches up as
# a learner, from a snapshot, because the start of the log has been compacted. One joint consensus step then
# adds it and removes the old member (dissertation, 4.3). At some point the leader itself is replaced: it
# commits the configuration that excludes it, steps down, and stops. At the end no original member remains,
# and no acknowledged write has been lost.
name: rolling-replacement
description: All three members are replaced by new machines, one after another, under load.

cluster:
  replicas: 3
  spares: 3
  snapshots: {entries: 60, keep-entries: 15, chunk: 512B}

workload:
  clients: 5
  operations-per-second: 40

duration: 18s

timeline:
  - at: 3s
    membership: {replace: {n1: n4}}
  # The previous change may still be in progress; this one then waits for it.
  - at: 6s
    membership: {replace: {n2: n5}}
  - at: 9s
    membership: {replace: {n3: n6}}

expect:
  membership-within: 5s
  log-at-most: 150
  # The leader is removed once, which can require an election without a leadership transfer.
  unavailable-at-most: 4s
  recovery-within: 5s

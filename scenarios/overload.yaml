# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Small limits and slow links cap the cluster at a few hundred writes per second. For four seconds, open-loop
# clients offer ten times that, while one follower has a slow disk and slow links. Uncommitted entries, the
# disk backlog and the replication windows must all stay bounded. Most requests are therefore refused at once
# with a reason, the acknowledged ones are never lost, and normal service resumes afterwards. Later a
# follower's disk hangs, and that replica must stay within its memory limits too.
name: overload
description: Memory stays bounded under ten times the cluster's capacity, with a slow follower and a hung disk.

cluster:
  replicas: 3
  snapshots: {entries: 1000, keep-entries: 300}
  limits:
    message: 1KiB
    window-messages: 8
    window: 4KiB
    uncommitted: 2KiB
    disk-backlog: 8KiB
    cache: 8KiB
    apply: 1KiB
    pending-requests: 150

network: {latency: 30ms..50ms}

workload:
  clients: 5
  operations-per-second: 20
  # Spread the operations over many keys, because this scenario is not about ordering conflicting operations.
  keys: 500
  mix: {read: 1, write: 9}
  overload: {at: 5s, for: 4s, operations-per-second: 5000}

duration: 26s

timeline:
  - at: 4s
    for: 8s
    disk: {on: n3, latency: 50ms..100ms}
  - at: 4s
    for: 8s
    network: {on: n3, latency: 80ms..200ms}
  - at: 15s
    for: 4s
    disk: {on: one follower, hang: true}

expect:
  memory-bounded: true
  overload-refused: true
  unavailable-at-most: 5s
  recovery-within: 5s

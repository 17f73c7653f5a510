# yaml-language-server: $schema=../schema/scenario.schema.json
#
# A follower is partitioned until the entries it needs have been compacted, so it needs a snapshot. It
# reconnects over a slow, lossy link, the chunks are small, and the leader fails repeatedly during the
# transfer. All replicas take snapshots at the same indexes, so a new leader often has an identical one and
# resumes the transfer. If its snapshot is newer, the transfer restarts. Which happens depends on the seed, but
# nearly every seed resumes at least once. A crash of the receiver must not leave a half-installed snapshot.
name: snapshot-catch-up
description: A follower receives a snapshot over a slow, lossy link while the leader keeps changing.

cluster:
  replicas: 3
  snapshots: {entries: 200, keep-entries: 30, chunk: 128B, bytes-per-second: 700}

workload:
  clients: 5
  operations-per-second: 40
  # Use many keys, so that the snapshot has many chunks.
  keys: 200

duration: 36s

timeline:
  - at: 2s
    for: 12s
    partition: n3
  - at: 14s
    for: 16s
    network: {on: n3, latency: 20ms..120ms, loss: 10%, duplicate: 5%}
  - at: 15500ms
    for: 2s
    pause: leader
  - at: 19s
    for: 2s
    partition: leader
  - at: 22500ms
    for: 2s
    pause: leader
  - at: 27s
    for: 1s
    crash: {on: n3, power: true}

expect:
  unavailable-at-most: 10s
  recovery-within: 15s

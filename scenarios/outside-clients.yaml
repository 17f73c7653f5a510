# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Every client is a separate process that runs kontiki/client and is configured with only n1, n2 and n3. Each client
# is located next to one machine and is partitioned along with it, so clients may see different leaders, or none.
# Leaders are killed, paused and partitioned (fully, or inbound only) with commands in flight. A client that loses
# its connection does not know the outcome of those commands and resends them in its session. Meanwhile the leader
# restarts at a new address and all three members are replaced in turn, so none of the originally configured members
# remains. Finally all replicas lose power at once. That closes no connection, so a client takes up to 8 s to notice.
# Half of the reads are local. They may be stale, but must never go backwards when a client changes replicas.
name: outside-clients
description: External clients keep finding the cluster as its members change, and their retries take effect exactly once.

cluster:
  replicas: 3
  spares: 3
  snapshots: {entries: 100, keep-entries: 20, chunk: 1KiB}

network: {latency: 1ms..15ms, loss: 2%, duplicate: 2%}

workload:
  clients: 6
  operations-per-second: 50
  keys: 6
  mix: {read: 3, write: 4, cas: 3}
  outside: all
  local-reads: true

duration: 45s

timeline:
  - at: 2s
    for: 1s
    crash: leader
  - at: 6s
    for: 3s
    partition: leader
  - at: 12s
    for: 1s
    crash: {on: leader, moves: true}
  - at: 16s
    membership: {replace: {n1: n4}}
  - at: 19s
    for: 2s
    partition: {on: leader, direction: incoming}
  - at: 24s
    membership: {replace: {n2: n5}}
  - at: 27s
    for: 2s
    pause: leader
  - at: 31s
    membership: {replace: {n3: n6}}
  - at: 35s
    for: 3s
    network: {on: all, loss: 20%, latency: 20ms..100ms}
  - at: 41s
    for: 1s
    crash: {on: all, power: true}

expect:
  unavailable-at-most: 10s
  recovery-within: 10s

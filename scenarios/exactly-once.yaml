# yaml-language-server: $schema=../schema/scenario.schema.json
#
# Every client writes in a session and retries each write with the same sequence number, at one replica after
# another, until it gets a response. A tenth of the responses are lost, and messages are lost and duplicated
# throughout. Leaders are partitioned, killed and paused with writes in their logs that may or may not be
# committed, so a retrying client does not know the outcome of its first attempt. One follower is partitioned
# until the entries it lacks are compacted, so it gets the session table in a snapshot. It is then needed for
# every majority, so its restored table must handle retries correctly. Finally all lose power.
#
# The client timeout is shorter than an election, so that clients do retry.
name: exactly-once
description: Retried writes take effect exactly once, across leader changes and snapshot restores.

cluster:
  replicas: 3
  snapshots: {entries: 60, keep-entries: 10, chunk: 1KiB}

network: {latency: 1ms..15ms, loss: 3%, duplicate: 3%}

workload:
  clients: 8
  operations-per-second: 60
  keys: 8
  mix: {read: 1, write: 5, cas: 4}
  timeout: 400ms
  lost-answers: 10%
  sessions: true

duration: 50s

timeline:
  - at: 2s
    for: 8s
    partition: n3
  - at: 3s
    for: 2s
    pause: leader
  # n3 has reconnected and needs a snapshot with the session table. With another replica down, every commit needs n3.
  - at: 12s
    for: 6s
    crash: n1
  - at: 19s
    for: 6s
    crash: {on: n2, power: true}
  - at: 27s
    for: 3s
    partition: leader
  - at: 31s
    for: 1s
    crash: leader
  - at: 34s
    for: 2s
    partition: {on: leader, direction: incoming}
  - at: 38s
    for: 4s
    network: {on: all, loss: 20%, duplicate: 20%}
  - at: 44s
    for: 1s
    crash: {on: all, power: true}

expect:
  unavailable-at-most: 10s
  recovery-within: 15s

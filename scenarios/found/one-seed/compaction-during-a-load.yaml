# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# The leader compacted its log up to the first entry that it was loading for a member being removed. It then built an AppendEntries
# without the term of the preceding entry, and stopped. Here n4 and n5 lack entry 3, and the leader is slow to load it for them.
# Meanwhile a snapshot compacts the log up to that entry. The storage still has the entry, because a slow append holds up its next write.
# Seed 5 has that timing.
name: compaction-during-a-load
description: A leader keeps running when it compacts the entries that it is loading for a follower.
cluster:
  failover: {crashes-reported: 0%}
  replicas: 5
  election-timeout: 1s..2s
  heartbeat: 20ms
  snapshots: {entries: 15, keep-entries: 12}
  limits: {cache: 0B}
workload: {clients: 1, operations-per-second: 2, keys: 1}
duration: 3s
timeline:
  - {at: 50ms, for: 950ms, partition: [n4, n5]}
  - {at: 100ms, membership: {remove: [n4, n5]}}
  - {at: 1s, for: 110ms, disk: {on: n1, latency: 300ms}}
  - {at: 1100ms, for: 10ms, burst: 15, disk: {on: n2, latency: 1ms}}

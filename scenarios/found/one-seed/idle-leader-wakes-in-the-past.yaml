# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A quiescent leader compacts its log, and a local read wakes it while that write is in progress. Its timers once started from the
# time of its last input, and were already overdue. Seed 5 has that timing, as about a third of the seeds do.
name: idle-leader-wakes-in-the-past
description: The timers of a group that ends its quiescence start from the present.
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  snapshots: {entries: 1000, keep-entries: 0}
  groups: 4
disk: {latency: 5ms..15ms}
workload:
  sessions: true
  local-reads: true
  clients: 2
  operations-per-second: 2
  keys: 1
  outside: all
  calls: {per-second: 2, kinds: [snapshot]}
duration: 8s

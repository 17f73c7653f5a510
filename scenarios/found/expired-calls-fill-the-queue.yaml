# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# Commands time out while they wait to be forwarded to a silent leader. They once still counted toward the limit on
# queued bytes, so a follower refused the only command whose caller was waiting.
name: expired-calls-fill-the-queue
description: Commands that have timed out leave room for new ones.
cluster:
  election-timeout: 2s..4s
  limits: {uncommitted: 1KiB}
workload:
  clients: 1
  operations-per-second: 20
  keys: 1
  writes-at: each
  value-size: 300B
  timeout: 50ms
expect:
  refusals-have-causes: true
duration: 3s
timeline:
  - at: 500ms
    for: 2s
    partition: leader

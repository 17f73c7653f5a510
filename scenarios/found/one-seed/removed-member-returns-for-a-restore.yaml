# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A removed member had failed to start, so the lab did not stop it. Its supervisor restarted it, and it then held the address
# of a restored member. Seed 4 has that timing.
name: removed-member-returns-for-a-restore
cluster:
  failover: {crashes-reported: 0%}
  replicas: 3
workload:
  clients: 1
  operations-per-second: 5
  keys: 1
  service:
    alone: true
    jobs: false
duration: 3s
timeline:
  - at: 100ms
    membership:
      remove: n1
  - at: 2s
    restore:
      on: n2
      source: survivor
  - at: 2500ms
    for: 400ms
    crash: n1
  - at: 2900ms
    disk:
      on: n1
      fail: read

# yaml-language-server: $schema=../schema/scenario.schema.json
#
# A service gets migration 30. The next release comes from a merge, so its new migration 20 sorts before the applied one.
# That deploy meets a power cut, and is then rolled back. Each migration must run exactly once, and no transfer may be lost.
name: merged-migration
description: A service with SQL deploys a migration from a merged branch through a power cut, and rolls back.

workload:
  clients: 1
  operations-per-second: 5
  service: {}
duration: 8s
timeline:
  - {at: 1s, deploy: {on: all, migrations: [30]}}
  - {at: 4s, deploy: {on: all, migrations: [20, 30]}}
  - {at: 4500ms, for: 500ms, crash: {on: n2, power: true}}
  - {at: 7s, deploy: {on: all, migrations: [30]}}
expect:
  unavailable-at-most: 5s

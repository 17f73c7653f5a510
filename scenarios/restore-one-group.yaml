# yaml-language-server: $schema=../schema/scenario.schema.json
#
# All directories are verified just after a power loss. One group is then backed up, and after the run it is restored and moved
# into each host, while the other two groups keep their data. A power loss interrupts each tool once.
name: restore-one-group
description: One group of three is restored from a backup and adopted by its hosts, and a client follows the new cluster.

cluster: {replicas: 3, groups: 3, election-timeout: 150ms..300ms, heartbeat: 30ms}
workload: {clients: 2, operations-per-second: 10}
expect: {unavailable-at-most: 4s}
duration: 3s
timeline:
  - {at: 1s, for: 500ms, crash: {on: n1, power: true}}
  - {at: 1200ms, drill: {on: all, do: verify}}
  - {at: 2s, drill: {on: n2, do: restore, group: g3, interrupted: true, client: follow}}
